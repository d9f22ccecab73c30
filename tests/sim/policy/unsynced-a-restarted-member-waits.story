# With sync_received = false a power cut takes a part of the relay log, and the next start says that it syncs: the member
# waits for the old primary all the same.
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
+1s     applier B held 2s
+500ms  off A
        | 2.94 A is off
        | 2.94 - nobody serves
        off B
        | 2.94 B is off
+2s     on B
        | 4.94 B is on
        expect up B within 4s
        | 5.99 B leads term 2
        | 6.50 B server starts in place
        expect serves none for 5s
        on A
        | 11.50 A is on
        expect serves A within 5s
        | 12.00 A server starts in place
        | 12.00 B leads no more
        | 13.00 A leads term 3
        | 13.00 - primary A, epoch 3 (restart)
        | 13.00 - sync {A}, acks 0
        | 13.00 A has the record of epoch 3 written
        | 13.00 B receives from A and acknowledges
        | 13.01 - the record of epoch 3 is committed
        | 13.01 A opens
        | 13.01 A its commits wait for 1 acknowledgement
        | 13.01 A has the address
        | 13.01 - A serves
        expect sync A B within 5s
        | 13.02 - sync {A B}, acks 1
