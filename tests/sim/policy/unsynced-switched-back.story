# Once the member has followed with sync_received = true, it may be promoted after a power cut again.
cluster A B X mysql unsynced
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
+1s     syncs-again B
        kill agent B
        | 2.44 B agent ends
+3s     expect sync A B within 3s
        | 2.44 B dbworker ends
        | 2.54 B agent starts
        | 2.54 B dbworker starts
        | 2.60 B receives no more
        | 2.60 - nobody serves
        | 2.61 B receives from A and acknowledges
        | 2.61 - A serves
        applier B held 2s
+500ms  off A
        | 5.94 A is off
        | 5.94 - nobody serves
        off B
        | 5.94 B is off
+2s     on B
        | 7.94 B is on
        expect serves B within 8s
        | 8.99 B leads term 2
        | 9.50 B server starts in place
        | 9.55 - primary B, epoch 2 (failover)
        | 9.55 - sync {B}, acks 0
        | 9.55 B has the record of epoch 2 written
        | 9.55 - the record of epoch 2 is committed
        | 9.55 B opens
        | 9.56 B has the address
        | 9.56 - B serves
