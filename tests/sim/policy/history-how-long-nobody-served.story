# The history says how long nobody served as clients saw it, whoever noticed that, and when.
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
+15s    mark
        | 11.00 - feature level 6 is in force
        kill server A
        | 16.44 A server dies, open
        | 16.44 B receives no more
        | 16.44 - nobody serves
        expect serves B within 5s
        | 16.44 A has the address no more
        | 16.44 A leads no more
        | 16.44 B leads term 2
        | 16.45 - primary B, epoch 2 (failover)
        | 16.45 - sync {B}, acks 0
        | 16.45 B has the record of epoch 2 written
        | 16.45 - the record of epoch 2 is committed
        | 16.45 B opens
        | 16.46 B has the address
        | 16.46 - B serves
        expect sync A B within 30s
        | 16.85 A server starts to follow
        | 16.86 A receives from B and acknowledges
        | 16.87 B its commits wait for 1 acknowledgement
        | 16.88 - sync {B A}, acks 1
        expect outage-within 20ms within 1s
+5s     mark
        stop server B 4s
        | 21.88 - nobody serves
        expect serves A within 9s
        | 23.12 B has the address no more
        | 23.14 A receives no more
        | 23.14 B server dies, open
        | 23.14 B leads no more
        | 23.14 A leads term 3
        | 23.15 - primary A, epoch 3 (failover)
        | 23.15 - sync {A}, acks 0
        | 23.15 A has the record of epoch 3 written
        | 23.15 - the record of epoch 3 is committed
        | 23.15 A opens
        | 23.16 A has the address
        | 23.16 - A serves
        expect sync A B within 30s
        | 23.55 B server starts to follow
        | 23.57 B receives from A and acknowledges
        | 23.57 A its commits wait for 1 acknowledgement
        | 23.58 - sync {A B}, acks 1
        expect outage-within 260ms within 1s
+5s     mark
        switchover to B
        expect serves B within 5s
        | 28.58 - switchover to B is asked for
        | 28.58 A closes
        | 28.58 - nobody serves
        | 28.58 A has the address no more
        | 28.58 A leads no more
        | 28.58 B receives no more
        | 28.58 B leads term 4
        | 28.59 - primary B, epoch 4 (switchover)
        | 28.59 A its commits wait for 0 acknowledgements
        | 28.59 B has the record of epoch 4 written
        | 28.59 B its commits wait for 1 acknowledgement
        | 28.59 A receives from B and acknowledges
        | 28.59 - request: done
        | 28.59 - the record of epoch 4 is committed
        | 28.59 B opens
        | 28.60 B has the address
        | 28.60 - B serves
        expect sync A B within 30s
        expect outage-within 20ms within 1s
+5s     mark
        off B
        | 33.60 B is off
        | 33.60 - nobody serves
        expect serves A within 5s
        | 34.59 A receives no more
        | 34.59 A leads term 5
        | 34.59 - primary A, epoch 5 (failover)
        | 34.59 - sync {A}, acks 0
        | 34.59 A has the record of epoch 5 written
        | 34.60 - the record of epoch 5 is committed
        | 34.60 A opens
        | 34.60 A has the address
        | 34.60 - A serves
+1s     expect outage-within 110ms
