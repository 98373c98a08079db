using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Engine;
using DEngine.Storage.Backups;
using DEngine.Storage.Migration;
using DEngine.Storage.Snapshots;

namespace DEngine.Directories;

/// <summary>The contents of a snapshot file, which is verified chunk by chunk and then loaded as a node would load it.</summary>
internal sealed class SnapshotContent
{
    private SnapshotContent(SnapshotVerifier verifier, IReadOnlyList<SnapshotChunkFound> chunks)
    {
        Verifier = verifier;
        Chunks = chunks;
        Problems = [.. verifier.Damage];
    }

    public SnapshotVerifier Verifier { get; }

    public IReadOnlyList<SnapshotChunkFound> Chunks { get; }

    /// <summary>
    /// The problems that were found. It is empty if the file is intact and its store can be loaded. Only the application's code can check the states of its
    /// state machines.
    /// </summary>
    public IReadOnlyList<string> Problems { get; private set; }

    public MachineSurvey Machines { get; private init; } = new();

    public bool IsOfEtcd { get; private init; }

    /// <summary>
    /// The reason why no state can be built from the file although all of its chunks are readable. It is null if the state was built, or if a chunk
    /// is unreadable. The application's code would not change this result.
    /// </summary>
    public string? StartupFailureReason { get; private set; }

    /// <summary>The number of keys, or null if the file is corrupted.</summary>
    public long? Keys { get; private set; }

    /// <summary>A summary of the store, or null if the file is corrupted or is below feature level 0.2.</summary>
    public StoreSummary? Store { get; private set; }

    /// <summary>The number of sessions, or null if the file is corrupted.</summary>
    public int? Sessions { get; private set; }

    /// <summary>The digest of everything that was applied up to the end of the snapshot, or null if the file is corrupted.</summary>
    public ulong? Digest { get; private set; }

    /// <summary>Reads and verifies a snapshot file. This loads its keys into memory.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="onRead">See <see cref="ProgressFileStream"/>.</param>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">Access to the file is denied.</exception>
    public static SnapshotContent Read(string path, Action<long>? onRead = null)
    {
        KeyValueStore store = StoppedDirectory.CreateValidationStore();
        var applier = new Applier(new StateMachineSet(store), new Core.StateMachine.Sessions.SessionOptions());
        using SnapshotRestore restore = applier.BeginRestore();
        List<SnapshotChunkFound> chunks = [];
        string wrong = "";
        var old = new OldContent();
        var machines = new MachineSurvey();
        SnapshotVerifier verifier = null!;
        verifier = new SnapshotVerifier((in SnapshotChunkFound chunk, ReadOnlySpan<byte> payload) =>
        {
            chunks.Add(chunk);
            if (wrong.Length == 0 && chunk.IsSound && chunk.Section != SnapshotSection.End)
                wrong = TryRead(restore, verifier.IsOld ? old : null, machines, chunk, payload);
        });
        bool isOfEtcd;
        try
        {
            using FileStream file = ProgressFileStream.Open(path, onRead);
            byte[] buffer = new byte[128 << 10];
            int count = file.Read(buffer);
            isOfEtcd = ForeignData.IsEtcdHead(buffer.AsSpan(0, count));
            for (; count > 0; count = file.Read(buffer))
                verifier.Add(buffer.AsSpan(0, count));
            verifier.Complete();
        }
        catch (InvalidDataException other)
        {
            return new SnapshotContent(verifier, chunks) { Problems = [other.Message] };
        }

        SnapshotContent content = new(verifier, chunks) { IsOfEtcd = isOfEtcd && !verifier.IsWhole, Machines = machines };
        if (verifier.IsWhole && wrong.Length > 0)
            content.Problems = [wrong];
        else if (verifier.IsWhole)
            content.Build(applier, store, restore);
        return content;
    }

    private void Build(Applier applier, KeyValueStore store, SnapshotRestore restore)
    {
        try
        {
            applier.Restore(restore, Verifier.Last);
            Keys = store.View().Count;
            Store = StoreSummary.Of(store);
            Sessions = applier.SessionCount;
            Digest = applier.Digest;
        }
        catch (InvalidDataException unusable)
        {
            Problems = [StartupFailureReason = unusable.Message];
        }
    }

    private static string TryRead(SnapshotRestore restore, OldContent? old, MachineSurvey machines, in SnapshotChunkFound chunk, ReadOnlySpan<byte> payload)
    {
        try
        {
            if (old is null)
                restore.Read(chunk.Section, payload);
            else
                old.Translate(chunk.Section, payload, restore.Read);
            if (old is null && chunk.Section == SnapshotSection.State)
                machines.Read(payload);
            return "";
        }
        catch (InvalidDataException unusable)
        {
            return $"The chunk at offset {chunk.Offset} is intact, but cannot be used: {unusable.Message}";
        }
    }
}
