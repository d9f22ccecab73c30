# Puts numbered jobs with beaneater, and prints each one that was accepted.
require 'beaneater'

$stdout.sync = true
(1..100_000).each do |number|
  @queue ||= Beaneater.new("#{ARGV[0]}:11300")
  @queue.tubes['mail'].put(number.to_s, ttr: 60)
  puts number
  sleep 0.005
rescue Beaneater::NotConnected
  @queue = nil
end
