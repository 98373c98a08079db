using DEngine.Connection;
using DEngine.Platform;
using DEngine.Server.CommandLine;
using DEngine.Server.CommandLine.AsEtcd;
using DEngine.Server.CommandLine.Locks;
using DEngine.Server.Running;

if (args is [Supervisor.Name, string commandsPipe, string reports]) return Supervisor.Run(commandsPipe, reports);

// S3 and the trace exporter use TLS even if the node has no certificates of its own, so the home directory is always checked.
HomeDirectory.Ensure();

// The AWS SDK's credential lookups and the export of traces use the default proxy. Connections to nodes use none.
HttpClient.DefaultProxy = new RemoteOnlyProxy(HttpClient.DefaultProxy);

if (HeapLimit.Apply() is { } error) return Terminal.Standard.Fail(ExitCode.UsageError, error);
return await DEngineCommandLine.RunAsync(EtcdCommand.IsProgramName() ? [EtcdCommand.Name, .. args] : args, Terminal.Standard);
