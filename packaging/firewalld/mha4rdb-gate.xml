<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>mha4rdb gate</short>
  <description>Health checks, metrics and the status page of mha4rdb, over HTTP.</description>
  <port protocol="tcp" port="8008"/>
</service>
