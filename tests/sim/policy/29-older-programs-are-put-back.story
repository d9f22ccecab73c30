# The replica's programs are put back by mistake, after the cluster has agreed on what they do not know. It cannot take over, so the
# primary's server is started in place when it dies, and no switchover begins.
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
+15s    put-back B
        | 11.00 - feature level 6 is in force
        told-to-stop B
+5s     mark
        | 16.44 B agent ends
        | 16.44 B dbworker ends
        | 16.54 B agent starts
        | 16.54 B dbworker starts
        | 17.54 - sync {A}, acks 0
        | 17.54 A its commits wait for 0 acknowledgements
        kill server A
        | 21.44 A server dies, open
        | 21.44 - nobody serves
+100ms  expect serves A within 3s
        | 21.44 B receives no more
        | 21.44 A has the address no more
        | 21.90 A server starts in place
        | 21.92 A leads no more
        | 21.93 A leads term 2
        | 21.93 - primary A, epoch 2 (restart)
        | 21.93 - sync {A}, acks 0
        | 21.93 A has the record of epoch 2 written
        | 21.93 - the record of epoch 2 is committed
        | 21.93 A opens
        | 21.94 A has the address
        | 21.94 - A serves
        switchover to B refused
+1s     install B
        told-to-stop B
        expect sync A B within 9s
        | 22.94 B agent ends
        | 22.94 B dbworker ends
        | 23.04 B agent starts
        | 23.04 B dbworker starts
        | 23.13 B receives from A and acknowledges
        | 23.14 A its commits wait for 1 acknowledgement
        | 23.14 - sync {A B}, acks 1
+5s     switchover to B
        expect serves B within 1s
        | 28.14 - switchover to B is asked for
        | 28.15 A closes
        | 28.15 - nobody serves
        | 28.15 A has the address no more
        | 28.15 A leads no more
        | 28.15 B receives no more
        | 28.15 B leads term 3
        | 28.15 - primary B, epoch 3 (switchover)
        | 28.16 A its commits wait for 0 acknowledgements
        | 28.16 B has the record of epoch 3 written
        | 28.16 B its commits wait for 1 acknowledgement
        | 28.16 A receives from B and acknowledges
        | 28.16 - request: done
        | 28.16 - the record of epoch 3 is committed
        | 28.16 B opens
        | 28.17 B has the address
        | 28.17 - B serves
