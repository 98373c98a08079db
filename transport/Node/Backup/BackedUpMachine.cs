using DEngine.Archive.Replay;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Services;
using DEngine.Storage.Snapshots;

namespace DEngine.Directories;

/// <summary>Reads one state machine from a backup file, without its code. Only its steps are kept in memory.</summary>
internal sealed class BackedUpMachine : IStoredMachine
{
    private readonly List<MachineStep> _steps = [];

    /// <summary>Reads and verifies the whole file.</summary>
    /// <exception cref="InvalidDataException">The file is not an intact backup.</exception>
    /// <exception cref="ArgumentException">The backup has no state machine with that name.</exception>
    public BackedUpMachine(string path, string name, CancellationToken cancellationToken)
    {
        var verifier = new PieceReader(path, cancellationToken);
        List<string> names = [];
        ImageHeader? header = null;
        foreach ((string owner, byte[] piece) in verifier.Read())
        {
            if (piece.StartsWith(SetPieces.Steps))
            {
                if (owner == name) _steps.AddRange(SetPieces.ReadSteps(piece));
            }
            else if (names.LastOrDefault() != owner)
            {
                names.Add(owner);
                if (owner == name) header = SetPieces.ReadHeader(piece.AsSpan(NamePrefix.LengthOf(name))).Header;
            }
        }

        if (header is null)
        {
            string others = string.Join(", ", names.Select(static other => $"\"{other}\"").DefaultIfEmpty("none"));
            throw new ArgumentException($"The backup has no data of \"{name}\". It has data of: {others}.");
        }

        if (header.Value.Files is not null)
            throw new InvalidDataException($"{path} is a node's checkpoint, which does not contain \"{name}\". Make a backup with `dengine snapshot save`.");
        (Saved, LastIndex) = (new Image(header.Value, new PieceReader(path, cancellationToken), name), verifier.LastIndex);
    }

    public MachineImage Saved { get; }

    /// <summary>The last entry that the backup covers.</summary>
    public long LastIndex { get; }

    public long AdoptedIndex => _steps.FindLast(static step => step.Kind == StepKind.Adopt).Index;

    public IEnumerable<ArchivedStep> Read()
    {
        HashSet<long> skipped = [.. _steps.Where(static step => step.Kind == StepKind.Skip).Select(static step => step.Subject)];
        return _steps.Where(static step => !step.IsOperatorDecision && !step.EndsArchive).Select(step => new ArchivedStep(step, skipped.Contains(step.Index)));
    }

    private sealed class Image(ImageHeader header, PieceReader file, string name) : MachineImage(header)
    {
        protected override IEnumerable<byte[]?> Read() => file.Read()
            .Where(found => found.Owner == name && !found.Piece.StartsWith(SetPieces.Steps)).Skip(1).Select(found => found.Piece[NamePrefix.LengthOf(name)..]);
    }

    private sealed class PieceReader(string path, CancellationToken cancellationToken)
    {
        public long LastIndex { get; private set; }

        /// <summary>Enumerates the pieces of all named state machines. It throws at its end if the file is not intact.</summary>
        public IEnumerable<(string Owner, byte[] Piece)> Read()
        {
            Queue<(string, byte[])> found = [];
            string? owner = null;
            bool hasRegistry = false;
            var verifier = new SnapshotVerifier((in SnapshotChunkFound chunk, ReadOnlySpan<byte> piece) =>
            {
                if (!chunk.IsSound) throw new InvalidDataException($"The backup {path} is corrupted at offset {chunk.Offset}.");
                if (chunk.Section != SnapshotSection.State || MachineName.Of(piece) is not { } name) return;
                hasRegistry |= piece.StartsWith(SetPieces.Registry);
                if (NamePrefix.IsValid(name)) owner = name;
                if (hasRegistry && owner is not null) found.Enqueue((owner, piece.ToArray()));
            });
            using FileStream file = File.OpenRead(path);
            byte[] buffer = new byte[128 << 10];
            for (int count; (count = file.Read(buffer)) > 0; cancellationToken.ThrowIfCancellationRequested())
            {
                verifier.Add(buffer.AsSpan(0, count));
                while (found.TryDequeue(out (string, byte[]) next)) yield return next;
            }

            verifier.Complete();
            if (!verifier.IsWhole) throw new InvalidDataException($"{path} is not an intact backup. {verifier.Damage[0]}");
            LastIndex = verifier.Last.Index;
        }
    }
}
