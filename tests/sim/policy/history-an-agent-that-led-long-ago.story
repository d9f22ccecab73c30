# Its server dies two minutes after it was a follower last: the outage is not these two minutes.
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
+15s    switchover to B
        | 11.00 - feature level 6 is in force
        expect serves B within 5s
        | 16.44 - switchover to B is asked for
        | 16.44 - nobody serves
        | 16.45 A closes
        | 16.45 A has the address no more
        | 16.45 A leads no more
        | 16.45 B receives no more
        | 16.45 B leads term 2
        | 16.46 - primary B, epoch 2 (switchover)
        | 16.46 A its commits wait for 0 acknowledgements
        | 16.46 B has the record of epoch 2 written
        | 16.46 B its commits wait for 1 acknowledgement
        | 16.46 A receives from B and acknowledges
        | 16.46 - request: done
        | 16.46 - the record of epoch 2 is committed
        | 16.46 B opens
        | 16.47 B has the address
        | 16.47 - B serves
+120s   off A
        | 136.47 A is off
        | 136.47 - nobody serves
        expect sync B within 9s
        | 137.45 - sync {B}, acks 0
+2s     mark
        | 137.46 B its commits wait for 0 acknowledgements
        | 137.46 - B serves
        kill server B
        | 139.45 B server dies, open
        | 139.45 - nobody serves
        expect serves B within 9s
        | 139.46 B has the address no more
        | 139.95 B server starts in place
        | 139.96 B leads no more
        | 139.96 B leads term 3
        | 139.96 - primary B, epoch 3 (restart)
        | 139.96 - sync {B}, acks 0
        | 139.96 B has the record of epoch 3 written
        | 139.97 - the record of epoch 3 is committed
        | 139.97 B opens
        | 139.97 B has the address
        | 139.97 - B serves
+1s     expect change restart
        expect outage-within 20ms within 1s
