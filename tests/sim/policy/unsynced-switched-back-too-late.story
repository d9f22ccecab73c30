# The setting is true again when the member returns from a power cut. What it lost before is lost still: its note says so.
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
        syncs-again B
+2s     on B
        | 4.94 B is on
        expect up B within 4s
        | 5.99 B leads term 2
        | 6.50 B server starts in place
        expect serves none for 3s
        kill agent B
        | 9.50 B agent ends
        kill server B
        | 9.50 B server dies
        expect serves none for 5s
        | 9.50 B dbworker ends
        | 9.60 B agent starts
        | 9.60 B dbworker starts
        | 10.65 B leads term 3
        | 11.15 B server starts in place
        on A
        | 14.50 A is on
        expect serves A within 5s
        | 15.00 A server starts in place
        | 15.00 B leads no more
        | 15.95 A leads term 4
        | 15.96 - primary A, epoch 4 (restart)
        | 15.96 - sync {A}, acks 0
        | 15.96 A has the record of epoch 4 written
        | 15.96 B receives from A and acknowledges
        | 15.96 - the record of epoch 4 is committed
        | 15.96 A opens
        | 15.96 A its commits wait for 1 acknowledgement
        | 15.97 A has the address
        | 15.97 - A serves
        expect sync A B within 5s
        | 15.97 - sync {A B}, acks 1
