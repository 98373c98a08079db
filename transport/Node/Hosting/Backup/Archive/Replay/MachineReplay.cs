using DEngine.Archive;
using DEngine.Archive.Replay;
using DEngine.Core.StateMachine;
using DEngine.Storage.Archive;

namespace DEngine;

/// <summary>
/// For an application's test: runs the commands that a cluster has archived for one state machine through today's code, and finds the first entry at which that
/// behaves differently. See docs/guides/releases.md.
/// </summary>
/// <param name="archive">Stays the caller's. Its own state machines are not used.</param>
/// <param name="name">Under which the state machine is registered in the cluster.</param>
/// <param name="create">Makes an empty instance of today's code. It is called several times.</param>
public sealed class MachineReplay(BackupArchive archive, string name, Func<IStateMachine> create)
{
    /// <summary>
    /// Makes an empty instance of the release before, which then gets every command too. Null: today's code is compared only with the checks that the cluster has
    /// recorded in its log, and those tell between which two revisions the first difference lies.
    /// </summary>
    public Func<IStateMachine>? UpdatedFrom { get; init; }

    /// <summary>The replay begins with the last full backup that is not later than this revision; null: with the oldest that leads to <see cref="To"/>.</summary>
    public long? FromRevision { get; init; }

    /// <summary>Where the replay stops; null: at the last point of the archive.</summary>
    public RestorePoint? To { get; init; }

    /// <summary>Replays up to the first difference. It blocks, and all the application's code runs on the caller's thread.</summary>
    /// <exception cref="ArgumentException">The archive has no state machine of that name.</exception>
    /// <exception cref="RestorePointException">The archive cannot give <see cref="To"/>, or no backup leads from <see cref="FromRevision"/> to there.</exception>
    /// <exception cref="InvalidDataException">A file is missing, short or damaged. The message names it.</exception>
    /// <exception cref="IOException">The archive cannot be read, or a temporary file cannot be written.</exception>
    public ReplayResult Run(CancellationToken cancellationToken = default)
    {
        BackupArchive cancellable = archive.Until(cancellationToken);
        FoundPoint end = cancellable.Find(To);
        if (FromRevision < end.Span.First.Index)
        {
            throw new RestorePointException(
                $"No full backup leads from revision {FromRevision} to revision {end.Index}. The oldest that leads there is of revision {end.Span.First.Index}.",
                end.Exactly with { Revision = end.Span.First.Index });
        }

        ArchiveFile full = end.Span.FullFor(Math.Min(FromRevision ?? end.Span.First.Index, end.Index));
        using var scratch = new ScratchReplay(cancellable.Files, end.Span, archive.ScratchDirectory, services: null, _ => cancellationToken.ThrowIfCancellationRequested());
        var steps = new ArchivedSteps(scratch, full, end, name);
        using var comparison = new ReleaseComparison(name, create, UpdatedFrom, steps);
        return comparison.Run(cancellationToken);
    }
}
