using DEngine.Archive;
using DEngine.Archive.Replay;
using DEngine.Core.StateMachine;
using DEngine.Storage.Archive;

namespace DEngine;

/// <summary>
/// Replays one state machine's commands from a cluster's archive (continuous backup) through your current code. It finds the first log entry at which that code
/// differs from its previous release or from what the cluster recorded. Use it in your application's tests. See docs/guides/releases.md.
/// </summary>
/// <param name="archive">The archive to replay. The caller remains responsible for disposing of it. The state machines in its services are not used.</param>
/// <param name="name">The name under which the state machine is registered in the cluster.</param>
/// <param name="create">A factory that creates an empty instance of the state machine under test. It can be called several times.</param>
public sealed class MachineReplay(BackupArchive archive, string name, Func<IStateMachine> create)
{
    /// <summary>
    /// Gets a factory that creates an empty instance of the state machine's previous release, which also receives every command, for comparison. If null, the
    /// state machine under test is compared only with the digests (hashes) that the cluster recorded in its log, which narrow the first difference down to a
    /// range of revisions.
    /// </summary>
    public Func<IStateMachine>? UpdatedFrom { get; init; }

    /// <summary>
    /// Gets the revision that determines where the replay starts: at the last full backup at or before this revision. If null, the replay starts at the oldest
    /// full backup from which <see cref="To"/> can be reached.
    /// </summary>
    public long? FromRevision { get; init; }

    /// <summary>Gets the point at which the replay stops, or null to replay to the latest point in the archive.</summary>
    public RestorePoint? To { get; init; }

    /// <summary>
    /// Replays the archived commands through your current code, until a result differs from that of your previous release (<see cref="UpdatedFrom"/>) or from
    /// what the cluster recorded. This method blocks, and all application code runs on the calling thread.
    /// </summary>
    /// <exception cref="ArgumentException">The archive has no state machine with the specified name.</exception>
    /// <exception cref="RestorePointException">
    /// The archive cannot restore <see cref="To"/>, or no full backup covers the range from <see cref="FromRevision"/> to that point.
    /// </exception>
    /// <exception cref="InvalidDataException">A file is missing, truncated or corrupted. The message names the file.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    public ReplayResult Run(CancellationToken cancellationToken = default)
    {
        BackupArchive cancellable = archive.WithCancellation(cancellationToken);
        FoundPoint end = cancellable.Find(To);
        if (FromRevision < end.Span.First.Index)
        {
            throw new RestorePointException(
                $"Cannot replay from revision {FromRevision} to revision {end.Index}, because no full backup covers that range. "
                + $"The oldest usable full backup is at revision {end.Span.First.Index}.",
                end.Exactly with { Revision = end.Span.First.Index });
        }

        ArchiveFile full = end.Span.FullFor(Math.Min(FromRevision ?? end.Span.First.Index, end.Index));
        using var scratch =
            new ScratchReplay(cancellable.Files, end.Span, archive.ScratchDirectory, services: null, _ => cancellationToken.ThrowIfCancellationRequested());
        var steps = new ArchivedSteps(scratch, full, end, name);
        using var comparison = new ReleaseComparison(name, create, UpdatedFrom, steps);
        return comparison.Run(cancellationToken);
    }
}
