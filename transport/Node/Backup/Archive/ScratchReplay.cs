using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.StateMachines;
using DEngine.Storage.Archive;
using DEngine.Storage.Backups;
using DEngine.Storage.Disk;

namespace DEngine.Archive;

/// <summary>An <see cref="ArchiveReplay"/> whose store keeps its values in a temporary folder, so that it needs memory only for the keys.</summary>
internal sealed class ScratchReplay : IDisposable
{
    private readonly Stack<IDisposable> _parts = [];
    private readonly string _folder;

    /// <param name="archive">The archive. The caller keeps ownership of it.</param>
    /// <param name="span">The span of the archive to replay.</param>
    /// <param name="within">The directory in which to create the temporary folder, or null for the system's temporary directory.</param>
    /// <param name="services">
    /// The services that provide the application's state machines. Commands for a state machine that is not provided are kept for the application that has it.
    /// </param>
    /// <param name="onRead">See <see cref="ArchiveReplay.OnRead"/>.</param>
    public ScratchReplay(IArchive archive, ArchiveSpan span, string? within, EngineServices? services, Action<long>? onRead)
    {
        _folder = Path.Combine(within ?? Path.GetTempPath(), $"dengine-replay-{Path.GetRandomFileName()}");
        try
        {
            DirectoryPages pages = Own(new DirectoryPages(Own(new RealDisk(Path.Combine(_folder, "pages")))));
            _ = Own(pages.CreateSnapshots()).Open();
            Store = pages.Store;
            Machines = Own(new HostedMachines(services).CombineWithStore(pages.Store));
            IArchive fetched = Own(new ReadAheadArchive(archive, span.Runs));
            Replay = Own(new ArchiveReplay(fetched, span, Machines, Own(new RealDisk(Path.Combine(_folder, "machines")))) { Pages = pages, OnRead = onRead });
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public ArchiveReplay Replay { get; }

    public IStore Store { get; }

    public StateMachineSet Machines { get; }

    public void Dispose()
    {
        while (_parts.TryPop(out IDisposable? part)) Cleanup.Try(part.Dispose);
        Cleanup.Try(() => Directory.Delete(_folder, recursive: true));
    }

    private T Own<T>(T part)
        where T : IDisposable
    {
        _parts.Push(part);
        return part;
    }
}
