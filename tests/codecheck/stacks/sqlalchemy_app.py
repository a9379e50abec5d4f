"""Tickets from a counter in a database that all processes share."""

from sqlalchemy import create_engine, update
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, sessionmaker

Session = sessionmaker()


class Base(DeclarativeBase):
    pass


class Counter(Base):
    __tablename__ = "counters"
    name: Mapped[str] = mapped_column(primary_key=True)
    value: Mapped[int] = mapped_column(default=0)


def connect(path):
    engine = create_engine(f"sqlite:///{path}")
    Session.configure(bind=engine)
    Base.metadata.create_all(engine)
    with Session.begin() as session:
        session.merge(Counter(name="tickets"))


def issue(repaired):
    with Session.begin() as session:
        if repaired:
            return session.scalar(update(Counter).values(value=Counter.value + 1).returning(Counter.value))
        counter = session.get(Counter, "tickets")
        counter.value += 1
        return counter.value
