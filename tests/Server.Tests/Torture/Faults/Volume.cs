using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Torture.Faults;

/// <summary>
/// A node's disk, which is a plain directory or a <see cref="SmallDisk"/> that can be filled. An idle process holds the mount, so that it outlives
/// the node's processes.
/// </summary>
internal sealed class Volume : IDisposable
{
    private const int Megabytes = 256;

    private readonly SmallDisk _disk;
    private readonly RealNode? _mountHolder;

    public Volume(string directory, bool isSmall)
    {
        _disk = new SmallDisk(Directory.CreateDirectory(directory).FullName, Megabytes);
        if (isSmall) _mountHolder = RealNode.Run([.. _disk.Around(), "sh", "-c", "echo mounted; exec sleep infinity"]);
        Path = _mountHolder is null ? directory : $"/proc/{_mountHolder.Id}/root{directory}";
    }

    public string Path { get; }

    public Task UntilMountedAsync() => _mountHolder?.UntilOutputContainsAsync("mounted") ?? Task.CompletedTask;

    public Task FillAsync(long leftBytes) =>
        Task.Factory.StartNew(() => _disk.Fill(_mountHolder!, leftBytes), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public void FreeUpSpace() => _disk.FreeUpSpace(_mountHolder!);

    public void Dispose() => _mountHolder?.Dispose();
}
