# The only one that may serve is away for long, and its agent has forgotten when it served: the other one knows.
cluster A B X
        install A B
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
+15s    kill server B
        | 11.00 - feature level 6 is in force
        | 16.44 B server dies
        | 16.44 - nobody serves
        expect sync A within 9s
        | 16.51 - sync {A}, acks 0
        mark
        off A
        | 16.51 A is off
+13s    on A
        | 16.84 B server starts in place
        | 18.01 B leads term 2
        | 29.51 A is on
        expect serves A within 9s
        | 30.91 A server starts in place
        | 30.93 B leads no more
        | 30.93 A leads term 3
        | 30.94 - primary A, epoch 3 (restart)
        | 30.94 - sync {A}, acks 0
        | 30.94 A has the record of epoch 3 written
        | 30.94 B receives from A and acknowledges
        | 30.94 - the record of epoch 3 is committed
        | 30.94 A opens
        | 30.94 A its commits wait for 1 acknowledgement
        | 30.95 A has the address
        | 30.95 - A serves
        expect sync A B within 30s
        | 30.95 - sync {A B}, acks 1
        expect outage-within 120ms within 1s
