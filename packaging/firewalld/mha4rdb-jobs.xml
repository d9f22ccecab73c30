<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>mha4rdb job queue</short>
  <description>For applications that use the job queue of mha4rdb.</description>
  <port protocol="tcp" port="11300"/>
</service>
