# New programs on one host after another. What only they know is agreed on once the last host has them, and has been heard for a while.
cluster A B X rejoin-auto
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
+1s     install B
        told-to-stop B
        expect sync A B within 9s
+15s    errant B                        # A orders a rebuild: its program is the old one
        | 2.44 B agent ends
        | 2.44 B dbworker ends
        | 2.54 B agent starts
        | 2.54 B dbworker starts
        kill server B
        | 17.44 B server dies
        | 17.44 - nobody serves
+5s     expect sync A B within 20s
        | 17.51 - sync {A}, acks 0
        | 17.51 A its commits wait for 0 acknowledgements
        | 17.51 - A serves
        | 17.84 B server starts in place
        | 18.86 - B is to be rebuilt
        | 18.86 B is rebuilt from A
        | 18.86 B dbworker ends
        | 18.90 B server dies
        | 19.40 B dbworker starts
        | 19.40 B its rebuild ends
        | 19.40 B server starts in place
        | 19.40 - B is no longer rebuilt
        | 19.45 B receives from A and acknowledges
        | 19.45 A its commits wait for 1 acknowledgement
        | 19.46 - sync {A B}, acks 1
+1s     switchover to B
        expect serves B within 1s
        | 23.44 - switchover to B is asked for
        | 23.44 A closes
        | 23.44 - nobody serves
        | 23.45 A has the address no more
        | 23.45 A leads no more
        | 23.45 B receives no more
        | 23.45 B leads term 2
        | 23.45 - primary B, epoch 2 (switchover)
        | 23.45 A its commits wait for 0 acknowledgements
        | 23.45 B has the record of epoch 2 written
        | 23.45 B its commits wait for 1 acknowledgement
        | 23.45 A receives from B and acknowledges
        | 23.46 - request: done
        | 23.46 - the record of epoch 2 is committed
        | 23.46 B opens
        | 23.46 B has the address
        | 23.46 - B serves
+15s    errant A                        # B orders one: its program is the new one, but A could not read why
        kill server A
        | 38.46 A server dies
        | 38.46 - nobody serves
+5s     expect sync A B within 20s
        | 38.55 - sync {B}, acks 0
        | 38.55 B its commits wait for 0 acknowledgements
        | 38.55 - B serves
        | 38.86 A server starts in place
        | 39.89 - A is to be rebuilt
        | 39.89 A is rebuilt from B
        | 39.89 A dbworker ends
        | 39.92 A server dies
        | 40.42 A dbworker starts
        | 40.42 A its rebuild ends
        | 40.42 A server starts in place
        | 40.43 - A is no longer rebuilt
        | 40.47 A receives from B and acknowledges
        | 40.47 B its commits wait for 1 acknowledgement
        | 40.48 - sync {B A}, acks 1
+1s     install A
        off A                           # who is away keeps the level down, too
        | 44.46 A is off
        | 44.46 - nobody serves
+15s    on A
        | 45.55 - sync {B}, acks 0
        | 45.55 B its commits wait for 0 acknowledgements
        | 45.55 - B serves
        | 59.46 A is on
        expect sync A B within 9s
        | 59.95 A server starts to follow
        | 59.96 A receives from B and acknowledges
        | 59.96 B its commits wait for 1 acknowledgement
        | 59.97 - sync {B A}, acks 1
+15s    errant A
        | 69.47 - feature level 6 is in force
        kill server A
        | 74.97 A server dies
        | 74.97 - nobody serves
+5s     expect sync A B within 20s
        | 75.05 - sync {B}, acks 0
        | 75.05 B its commits wait for 0 acknowledgements
        | 75.05 - B serves
        | 75.37 A server starts in place
        | 76.39 - A is to be rebuilt: it had errant transactions
        | 76.40 A is rebuilt from B
        | 76.40 A dbworker ends
        | 76.43 A server dies
        | 76.93 A dbworker starts
        | 76.93 A its rebuild ends
        | 76.93 A server starts in place
        | 76.94 - A is no longer rebuilt
        | 76.98 A receives from B and acknowledges
        | 79.06 B its commits wait for 1 acknowledgement
        | 79.23 - sync {B A}, acks 1
