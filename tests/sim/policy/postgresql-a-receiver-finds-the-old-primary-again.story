# E was cut off, and its receiver keeps dialling A, which is replaced meanwhile and has a tail of its own. E's last look shows no receiver
# at work and nothing that the new primary lacks; a moment later it has A's tail. Told to follow, it would never be compared again. So it
# is frozen first, even if the freeze of the new term has failed.
cluster A B C D E postgresql rejoin-auto
        on A B C D E
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        | 0.00 D is on
        | 0.00 E is on
        expect sync A B C D E within 12s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.41 D server starts in place
        | 1.41 E server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A begins timeline 2
        | 1.44 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 - C is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - D is to be rebuilt
        | 1.45 - E is to be rebuilt
        | 2.43 B is rebuilt from A
        | 2.43 C is rebuilt from A
        | 2.43 D is rebuilt from A
        | 2.43 E is rebuilt from A
        | 2.43 B dbworker ends
        | 2.43 C dbworker ends
        | 2.43 D dbworker ends
        | 2.43 E dbworker ends
        | 2.46 B server dies
        | 2.46 C server dies
        | 2.46 D server dies
        | 2.46 E server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.96 C dbworker starts
        | 2.96 C its rebuild ends
        | 2.96 C server starts in place
        | 2.96 D dbworker starts
        | 2.96 D its rebuild ends
        | 2.96 D server starts in place
        | 2.96 E dbworker starts
        | 2.96 E its rebuild ends
        | 2.96 E server starts in place
        | 2.97 - B is no longer rebuilt
        | 2.97 - D is no longer rebuilt
        | 2.97 - C is no longer rebuilt
        | 2.98 - E is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 C receives from A and acknowledges
        | 3.18 D receives from A and acknowledges
        | 3.18 E receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.18 - nobody serves
        | 3.18 - A serves
        | 3.19 - sync {A B}, acks 1
        | 3.20 - sync {A B C}, acks 1
        | 3.20 A its commits wait for 2 acknowledgements
        | 3.20 - nobody serves
        | 3.20 - A serves
        | 3.21 - sync {A B C}, acks 2
        | 3.21 - sync {A B C D}, acks 2
        | 3.21 - sync {A B C D E}, acks 2
+1s     cut E | A B C D
+5s     cut A | B C D
        | 5.22 - sync {A B C D}, acks 2
        | 8.21 E receives no more
        | 9.21 - nobody serves
        stop agent A 30s
        stop worker A 30s
        fails E freeze
        fails E follow
+5s     heal
        | 10.08 A has the address no more
        | 10.20 B receives no more
        | 10.21 C receives no more
        | 10.21 D receives no more
        | 10.21 B leads term 2
        | 10.21 - primary B, epoch 2 (failover)
        | 10.21 - sync {B C D}, acks 2
        | 10.21 C receives from B and acknowledges
        | 10.21 D receives from B and acknowledges
        | 10.22 B begins timeline 3
        | 10.22 B has the record of epoch 2 written
        | 10.22 - the record of epoch 2 is committed
        | 10.22 B its commits wait for 2 acknowledgements
        | 10.22 B opens
        | 10.23 B has the address
        | 10.23 - B serves
        cut A | B C D E
+1s     stop worker E 300ms
        works E
        heal
        cut A | B C D
        expect aside E within 3s
        | 15.21 E receives from A and acknowledges
        | 15.51 E receives no more
        | 16.52 - E is to be rebuilt
        expect follows E within 12s
        | 16.52 E is rebuilt from C
        | 16.52 E dbworker ends
        | 16.55 E server dies
        | 17.05 E dbworker starts
        | 17.05 E its rebuild ends
        | 17.05 E server starts in place
        | 17.06 - E is no longer rebuilt
        | 17.21 E receives from B and acknowledges
