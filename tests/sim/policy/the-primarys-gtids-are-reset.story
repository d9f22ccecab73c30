# The primary's binary log and GTIDs are reset by hand. Its replica holds other transactions under the same numbers: it leaves the sync
# set, writes go on, and though the primary passes the old numbers it does not come back before it is rebuilt. Then it may take over.
cluster A B X
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 9s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 A its commits wait for 1 acknowledgement
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
        busy
+500ms  mark
        reset A
        expect sync A within 1s
        | 2.18 B receives no more
        | 2.18 - nobody serves
        | 2.21 - sync {A}, acks 0
        expect serves A within 1s
        | 2.21 A its commits wait for 0 acknowledgements
        | 2.21 - A serves
        expect serves A for 5s
        expect gap 700ms
        expect sync A
        rebuild B
        expect sync A B within 9s
        | 7.21 - B is to be rebuilt
        | 7.21 B is rebuilt from A
        | 7.21 B dbworker ends
        | 7.24 B server dies
        | 7.74 B dbworker starts
        | 7.74 B its rebuild ends
        | 7.74 B server starts in place
        | 7.75 - request: done: rebuilt
        | 7.75 - B is no longer rebuilt
        | 7.93 B receives from A and acknowledges
        | 7.94 A its commits wait for 1 acknowledgement
        | 7.94 - sync {A B}, acks 1
        kill server A
        | 7.94 A server dies, open
        | 7.94 B receives no more
        | 7.94 - nobody serves
        expect serves B within 5s
        | 7.95 A has the address no more
        | 7.95 A leads no more
        | 7.95 B leads term 2
        | 7.95 - primary B, epoch 2 (failover)
        | 7.95 - sync {B}, acks 0
        | 7.96 B has the record of epoch 2 written
        | 7.96 - the record of epoch 2 is committed
        | 7.96 B opens
        | 7.97 B has the address
        | 7.97 - B serves
