"""The shortcuts of persistent values agree with reading everything."""

from random import Random

from pyspec.model.persistent.values import SHORT, Cells, Pool, long


def test_a_large_map_keeps_its_hash_up_to_date():
    random = Random(0)
    cells = Cells.fromkeys(range(2 * SHORT), 0)
    for _ in range(200):
        cells = cells.put(random.randrange(len(cells)), random.randrange(3))
        assert hash(cells) == hash(Cells(cells))


def test_pools_include_each_other_as_sets_do():
    random = Random(0)
    pools = [Pool(False, keep=3)]
    for _ in range(60):
        pools.append(random.choice(pools[-4:]).plus([random.randrange(6)]))
    for larger in pools:
        for smaller in pools:
            assert (larger >= smaller) == (set(larger) >= set(smaller))


def test_the_same_messages_give_the_same_pool():
    empty = Pool(True)
    first = empty.plus((1,))
    assert empty.plus((1,)) is first
    assert first.plus((1,)).count(1) == 2
    assert list(empty.plus((2,))) == [2]


def test_vectors_are_the_same_up_to_their_first_difference():
    whole = long(range(2200)).items
    places = (0, 31, 32, 33, 500, 1023, 1024, 1056, 2100, 2199)
    for place in places:
        for length in (max(place + 1, 40), 2200):
            other = long(-1 if item == place else item for item in range(length)).items
            for count in (count for count in (*places, place + 1) if count <= length):
                assert whole.same(other, count) == whole.cut(count).same(other, count) == (count <= place)
