using System.Runtime.InteropServices;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>Describes the machine on which a benchmark ran.</summary>
internal sealed record MachineInfo(string Processor, int Cores, long MemoryBytes, string System, string FileSystem, string Runtime, string EtcdVersion)
{
    public static MachineInfo Read(string etcdVersion, string dataDirectory) => new(
        File.ReadLines("/proc/cpuinfo").FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal))?.Split(':', 2)[1].Trim()
            ?? $"{RuntimeInformation.OSArchitecture}",
        Linux.Processors,
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
        RuntimeInformation.OSDescription,
        new DriveInfo(dataDirectory).DriveFormat,
        RuntimeInformation.FrameworkDescription,
        etcdVersion);

    public override string ToString() =>
        $"etcd {EtcdVersion} and DEngine on {Runtime}; {Cores} cores of {Processor}, {MemoryBytes >> 30} GiB; {System}; data on {FileSystem}";
}
