# From one acknowledgement to two: B's walsender goes on releasing commits by the old number, and nothing shows that. k is raised
# only once every walsender was seen to count for nothing.
cluster A B C D E postgresql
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
+1s     start C fails
        start D fails
        start E fails
        kill server C
        | 4.21 C server dies
        kill server D
        | 4.21 D server dies
        kill server E
        | 4.21 E server dies
        | 4.21 - nobody serves
        expect sync A B within 3s
        | 4.31 - sync {A B C D E}, acks 1
        | 4.31 A its commits wait for 1 acknowledgement
        | 4.31 - A serves
        | 4.47 - sync {A B D E}, acks 1
        | 4.72 - sync {A B E}, acks 1
        | 4.72 - sync {A B}, acks 1
        expect acks 1
+1s     walsender to B busy 5s
        replication to C 20ms
        start C works
        expect sync A B C within 4s
        | 6.10 C server starts in place
        | 6.11 C receives from A and acknowledges
        | 6.14 - sync {A B C}, acks 1
+1s     expect acks 1
        | 6.14 A its commits wait for 2 acknowledgements
        expect acks 2 within 12s
        | 7.64 A its commits wait for 1 acknowledgement
        | 10.72 - nobody serves
        | 10.72 - A serves
        | 15.80 A its commits wait for 2 acknowledgements
        | 15.80 - nobody serves
        | 15.80 - A serves
        | 15.97 - sync {A B C}, acks 2
