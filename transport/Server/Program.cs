using DEngine.Server.CommandLine;
using DEngine.Server.CommandLine.AsEtcd;
using DEngine.Server.CommandLine.Locks;
using DEngine.Server.Running;

if (args is [Supervisor.Name, string orders, string reports]) return Supervisor.Run(orders, reports);

// .NET looks for the user's certificates whenever it builds a chain, and fails in a root that names no home directory at all.
if (OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable("HOME") is null or "" && !File.Exists("/etc/passwd")) Environment.SetEnvironmentVariable("HOME", "/");

if (HeapLimit.Apply() is { } mistake) return Terminal.Standard.Fail(ExitCode.WrongUse, mistake);
return await DEngineCommandLine.RunAsync(EtcdCommand.IsProgramName() ? [EtcdCommand.Name, .. args] : args, Terminal.Standard);
