<?php
// Does jobs with Pheanstalk, and prints each one.
require 'Pheanstalk/autoload.php';

for ($failures = 0; $failures < 100; $failures++) {
    try {
        $queue = Pheanstalk\Pheanstalk::create($argv[1])->watchOnly('mail');
        while (true) {
            $job = $queue->reserve();
            echo $job->getData(), "\n";
            $queue->statsJob($job);
            $queue->delete($job);
        }
    } catch (Pheanstalk\Exception $e) {
        usleep(100000);
    }
}
