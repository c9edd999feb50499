import asyncio
import os
from contextlib import asynccontextmanager
from typing import Annotated
from uuid import UUID, uuid4

import psycopg
import uvicorn
from fastapi import FastAPI, Header, HTTPException, Request, Response
from fastapi.encoders import jsonable_encoder
from fastapi.responses import JSONResponse
from psycopg.rows import dict_row
from psycopg.types.json import Jsonb
from psycopg_pool import AsyncConnectionPool
from pydantic import BaseModel

ORDER = 'id, customer, item, quantity, region, epoch, created_at AS "createdAt"'


class Order(BaseModel):
    customer: str
    item: str
    quantity: int


def connection_pool(size: int) -> AsyncConnectionPool:
    # libpq takes the address from PGHOST, PGPORT, PGUSER and PGDATABASE.
    # Keepalives detect a Postgres server that disappears during a COMMIT.
    options = {"connect_timeout": 3, "keepalives_idle": 5, "keepalives_interval": 2, "keepalives_count": 3}
    return AsyncConnectionPool(
        kwargs={"row_factory": dict_row, **options}, min_size=size, timeout=2, reconnect_timeout=0, open=False
    )


# Separate pools, so that writes waiting for replication cannot starve reads.
writes = connection_pool(40)
reads = connection_pool(4)


async def keep_connected() -> None:
    """Replace broken connections before requests need them, because a failover breaks many at once."""
    while True:
        await asyncio.sleep(2)
        await asyncio.gather(writes.check(), reads.check())


@asynccontextmanager
async def lifespan(_: FastAPI):
    async with writes, reads:
        task = asyncio.create_task(keep_connected())
        yield
        task.cancel()


app = FastAPI(lifespan=lifespan)


@app.get("/livez")
async def livez() -> None:
    pass


@app.post("/orders")
async def place_order(order: Order, idempotency_key: Annotated[str, Header()], response: Response):
    new_id = uuid4()
    async with writes.connection() as connection:
        cursor = await connection.execute("SELECT epoch, region FROM firedrill.begin_write()")
        write = await cursor.fetchone()
        # The update makes a repeated order a write too, so that its COMMIT waits for other regions.
        cursor = await connection.execute(
            f"""INSERT INTO orders (id, idempotency_key, customer, item, quantity) VALUES (%s, %s, %s, %s, %s)
                ON CONFLICT (idempotency_key) DO UPDATE SET touched_at = now()
                RETURNING {ORDER}""",
            (new_id, idempotency_key, order.customer, order.item, order.quantity),
        )
        placed = await cursor.fetchone()
        if placed["id"] == new_id:
            response.status_code = 201
            await connection.execute(
                "INSERT INTO outbox (order_id, payload) VALUES (%s, %s)", (new_id, Jsonb(jsonable_encoder(placed)))
            )
        elif Order(**placed) != order:
            raise HTTPException(409, "another order has this idempotency-key")
        await commit(connection)
    return {"id": placed["id"], **write}


async def commit(connection: psycopg.AsyncConnection) -> None:
    """COMMIT, or respond with 504. A warning means that Postgres stopped waiting for other regions."""
    warnings = []
    connection.add_notice_handler(warnings.append)
    try:
        await connection.commit()
    except psycopg.Error as error:
        raise HTTPException(504, f"COMMIT was not confirmed: {error}") from error
    finally:
        connection.remove_notice_handler(warnings.append)
    if warnings:
        raise HTTPException(504, "COMMIT was not confirmed by other regions")


@app.get("/orders/{order_id}")
async def find_order(order_id: UUID, response: Response):
    async with reads.connection() as connection:
        cursor = await connection.execute(f"SELECT {ORDER} FROM orders WHERE id = %s", (order_id,))
        order = await cursor.fetchone()
    if order is None:
        raise HTTPException(404, "no such order")
    response.headers["cache-control"] = "max-age=60"
    return order


@app.exception_handler(HTTPException)
async def refused(_: Request, error: HTTPException) -> JSONResponse:
    return JSONResponse({"message": error.detail}, error.status_code)


@app.exception_handler(psycopg.DataError)
@app.exception_handler(psycopg.IntegrityError)
async def invalid_order(_: Request, error: psycopg.Error) -> JSONResponse:
    return JSONResponse({"message": str(error)}, 400)


@app.exception_handler(psycopg.Error)
async def database_unavailable(_: Request, error: psycopg.Error) -> JSONResponse:
    return JSONResponse({"message": str(error)}, 503)


if __name__ == "__main__":
    uvicorn.run(app, host="0.0.0.0", port=int(os.environ.get("PORT", "8080")), log_level="warning")
