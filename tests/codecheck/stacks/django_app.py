"""Each order is charged once, if a key in the cache says so."""

from django.core.cache import cache
from django.db import connection, models


class Charge(models.Model):
    order = models.CharField(max_length=10)

    class Meta:
        app_label = "shop"


def migrate():
    if not connection.introspection.table_names():
        with connection.schema_editor() as editor:
            editor.create_model(Charge)


def charge(order, repaired):
    if repaired:
        is_first = cache.add(order, True, timeout=None)
    else:
        is_first = not cache.get(order)
        cache.set(order, True, timeout=None)
    return Charge.objects.create(order=order).order if is_first else None
