"""Saving a new document looks for it and then inserts it, so one of two first visits can raise."""

import mongoengine

mongoengine.connect("shop", host="db", uuidRepresentation="standard")


class Visitor(mongoengine.Document):
    name = mongoengine.StringField(primary_key=True)
    is_known = mongoengine.BooleanField()


def visit(name, repaired):
    if repaired:
        Visitor.objects(name=name).update_one(is_known=True, upsert=True)
    else:
        Visitor(name=name, is_known=True).save()
