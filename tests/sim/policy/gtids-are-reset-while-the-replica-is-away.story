# The primary serves alone when its GTIDs are reset by hand, and has passed the old numbers when its replica comes back: that seems to
# lack little, and holds other transactions under the same numbers. It is told so, and counts on nothing, until it is rebuilt.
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
        off B
        | 1.44 B is off
        | 1.44 - nobody serves
        expect sync A within 3s
        | 2.61 - sync {A}, acks 0
        busy
        reset A
+5s     on B
        | 2.61 A its commits wait for 0 acknowledgements
        | 2.61 - A serves
        | 7.61 B is on
        expect no-waits B accept the loss for 2s      # the primary serves
        | 8.10 B server starts in place
        expect waits B reset by hand within 5s
        expect sync A for 3s
        rebuild B
        expect sync A B within 9s
        | 12.61 - B is to be rebuilt
        | 12.61 B is rebuilt from A
        | 12.61 B dbworker ends
        | 12.64 B server dies
        | 13.14 B dbworker starts
        | 13.14 B its rebuild ends
        | 13.14 B server starts in place
        | 13.15 - request: done: rebuilt
        | 13.15 - B is no longer rebuilt
        | 13.26 B receives from A and acknowledges
        | 13.26 A its commits wait for 1 acknowledgement
        | 13.27 - sync {A B}, acks 1
