# B is made anew and a member again; then both agents die. What B's snapshot tells is older: B set aside, and no member. Until a
# leader has told what was committed since, B does not begin once more: it may hold what nobody else does.
cluster A B X mysql
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 12s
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
        rebuild B
        expect down B within 3s
        | 1.44 - B is to be rebuilt
        | 1.51 - sync {A}, acks 0
        | 1.51 A its commits wait for 0 acknowledgements
        | 1.51 B receives no more
        | 1.51 B receives from A
        | 2.43 B is rebuilt from A
        | 2.43 B dbworker ends
        | 2.46 B server dies
        compact B
        expect sync A B within 12s
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.97 - request: done: rebuilt
        | 2.97 - B is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.19 - sync {A B}, acks 1
        kill agent A
        | 3.19 A agent ends
+300ms  kill agent B
        | 3.29 A agent starts
        | 3.49 B agent ends
+1s     expect serves A within 10s
        | 3.49 B dbworker ends
        | 3.59 B agent starts
        | 3.59 B dbworker starts
        | 3.93 A dbworker ends
        | 3.93 A closes
        | 3.93 - nobody serves
        | 3.93 A dbworker starts
        | 3.94 A has the address no more
        | 4.29 A leads term 2
        | 4.29 B receives no more
        | 4.30 - primary A, epoch 2 (restart)
        | 4.30 A its commits wait for 0 acknowledgements
        | 4.30 A has the record of epoch 2 written
        | 4.30 A its commits wait for 1 acknowledgement
        | 4.30 B receives from A and acknowledges
        | 4.30 - the record of epoch 2 is committed
        | 4.30 A opens
        | 4.31 A has the address
        | 4.31 - A serves
        expect sync A B within 10s
        expect follows B for 3s
