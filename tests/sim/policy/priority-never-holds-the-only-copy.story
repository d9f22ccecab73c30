# The only replica is never promoted. The cluster waits, and the remedy that it names works without a primary.
cluster A B X
        install A B
        on A B X
14s     expect serves A
        priority B 0
        expect sync A B for 3s
        expect if-one-fails A no other node is fit to take over
        off A
+1s     expect serves none for 10s
        expect says B mhactl priority B 1
        failover to B old-primary-is-off refused
        priority B 1
        expect serves B within 1s
        expect change failover
