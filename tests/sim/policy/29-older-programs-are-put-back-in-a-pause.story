# The primary's programs are put back by mistake in a pause: its database stays open at its address, though commits wait, and the
# newer programs go on with it.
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
+15s    pause 20s
        | 11.00 - feature level 6 is in force
+200ms  mark
        | 16.44 - pause, held by A
        put-back A
        told-to-stop A
+5s     expect open A
        | 16.64 A agent ends
        | 16.64 A dbworker ends
        | 16.74 A agent starts
        | 16.74 A dbworker starts
        | 17.60 B receives no more
        | 17.60 - nobody serves
        | 17.61 B leads term 2
        expect address A
        install A
        told-to-stop A
        expect serves A within 4s
        | 21.64 A agent ends
        | 21.64 A dbworker ends
        | 21.74 A agent starts
        | 21.74 A dbworker starts
        | 21.75 B leads no more
        | 22.74 A leads term 3
        | 22.74 A has the address no more
        | 22.75 - primary A, epoch 3 (restart)
        | 22.75 B receives from A and acknowledges
        | 22.75 A closes
        | 22.76 A its commits wait for 0 acknowledgements
        | 22.76 A has the record of epoch 3 written
        | 22.76 A its commits wait for 1 acknowledgement
        | 22.76 - the record of epoch 3 is committed
        | 22.76 A opens
        | 22.77 A has the address
        | 22.77 - A serves
        expect primary A
        resume
+1s     expect sync A B within 3s
        | 22.77 - pause is over
