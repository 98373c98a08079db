using System.Buffers;
using DEngine.Core.Archive;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Archive;
using DEngine.Storage.Backups;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Archives;

/// <summary>
/// An archive job in transit from one incarnation of a node to the archive and back. It may outlive the node's process, as a request to a server can.
/// </summary>
internal sealed class SimulatedArchiveTask
{
    private readonly SimulatedPages? _pages;
    private readonly ResourceLeakChecker _resources;
    private ArchiveJob.Full? _uncaptured;
    private ReadOnlyMemory<byte> _backup;

    public SimulatedArchiveTask(ArchiveJob job, SimulatedNode node, ResourceLeakChecker holdings)
    {
        (Job, Position, IncarnationNumber, _pages, _resources, _uncaptured) =
            (job, node.Position, node.IncarnationNumber, node.Pages, holdings, job as ArchiveJob.Full);
        if (_uncaptured is null) return;

        // The archive is now responsible for disposing of the capture, which pins the node's pages for as long as possible.
        holdings.States--;
        _pages?.Backups.Add(ReadCaptureAtEnd);
    }

    public ArchiveJob Job { get; }

    public int Position { get; }

    public int IncarnationNumber { get; }

    /// <summary>The files that the archive had when this job began, if the job is a listing.</summary>
    public HashSet<ArchiveFile> FilesAtStart { get; init; } = [];

    /// <summary>Whether a state machine failed to save its state for the backup.</summary>
    public bool HasCaptureFailed { get; private set; }

    /// <summary>The error if the backup found that the node's state does not match its digest, or null.</summary>
    public StateDivergedException? Divergence { get; private set; }

    /// <summary>Runs the job with the production code.</summary>
    /// <exception cref="IOException">The archive rejected the operation.</exception>
    public void Do(IArchive archive, StepLimits limits)
    {
        if (Job is not ArchiveJob.Full full)
        {
            ArchiveWork.Do(archive, Job, limits);
            return;
        }

        ReadCapture();
        if (Job.Failure is null) ArchiveWork.WriteFull(archive, full, TakeBackup);
    }

    /// <summary>Fails the job, and releases its capture if it has one.</summary>
    public void Fail(string why)
    {
        Job.Failure ??= why;
        Release();
    }

    private ReadOnlyMemory<byte> TakeBackup()
    {
        (ReadOnlyMemory<byte> taken, _backup) = (_backup, default);
        return taken;
    }

    private void ReadCaptureAtEnd()
    {
        try
        {
            ReadCapture();
        }
        catch (SimulatedCrashException crash)
        {
            // A backup reads a halted state machine's state from disk. If a disk fault has ended the process, that read fails, and so does the backup.
            Fail(crash.Message);
        }
    }

    private void ReadCapture()
    {
        if (_uncaptured is not { } full) return;
        try
        {
            _backup = _pages is null ? Write(full) : _pages.WithoutFaults(() => Write(full));
            Release();
        }
        catch (CaptureFailedException failure)
        {
            HasCaptureFailed = true;
            Fail(failure.Message);
        }
        catch (StateDivergedException divergence)
        {
            Divergence = divergence;
            Fail(divergence.Message);
        }
    }

    private static ReadOnlyMemory<byte> Write(ArchiveJob.Full full)
    {
        var file = new ArrayBufferWriter<byte>();
        var writer = new BackupWriter(full.Capture);
        while (writer.Next() is { IsEmpty: false } bytes) file.Write(bytes.Span);
        return file.WrittenMemory;
    }

    private void Release()
    {
        if (_uncaptured is not { } full) return;
        _uncaptured = null;
        _resources.States++;
        full.Capture.Dispose();
    }
}
