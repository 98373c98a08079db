using System.Globalization;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>The first three are snapshots; the others have right checksums, and are none, or not what they are said to be.</summary>
internal enum OfferKind
{
    Plain,
    OtherPieces,
    Witness,
    OtherVersion,
    WrongDigest,
    WrongChecksum,
    WrongPosition,
    Longer,
    Unfinished,
}

/// <summary>Bytes that a node may save or be sent, and the name under which they go.</summary>
internal sealed class Offer
{
    public Offer(long index, OfferKind kind, PieceMachine machine, ref DeterministicRandom random)
    {
        Kind = kind;
        Level = kind == OfferKind.Witness ? FeatureLevel.None : random.OneOf(FeatureLevel.None, FeatureLevel.First);
        Image = new SnapshotImage(PositionOf(kind == OfferKind.WrongPosition ? index + 1 : index), Level.Value, kind == OfferKind.OtherVersion ? 3 : 2);
        Pieces = new byte[kind == OfferKind.Witness ? 0 : random.Between(1, 5)][];

        // Two kinds are never the same bytes.
        for (int i = 0; i < Pieces.Length; i++) Image.Add(SnapshotImage.State, Pieces[i] = [(byte)kind, .. random.Filled((4 * random.Next(12)) + 3)]);
        if (kind == OfferKind.Witness) Image.Add(SnapshotImage.Omitted, []);
        Digest = machine.DigestOf(Pieces);
        Image.Add(SnapshotImage.Digest, SnapshotImage.DigestChunk(kind is OfferKind.Witness or OfferKind.WrongDigest ? 0 : Digest));
        if (kind != OfferKind.Unfinished) Image.AddEnd();
        Bytes = [.. Image.ToArray(), .. new byte[kind == OfferKind.Longer ? random.Between(1, 20) : 0]];
        Id = new SnapshotId(PositionOf(index), Bytes.Length, Image.Id.Checksum ^ (kind == OfferKind.WrongChecksum ? 1u : 0));
        Name = SnapshotImage.NameOf(Id.Last, ".snap");
        PartName = SnapshotImage.NameOf(Id.Last, string.Create(CultureInfo.InvariantCulture, $"-{Id.Bytes:x16}-{Id.Checksum:x8}.part"));
    }

    public OfferKind Kind { get; }

    public SnapshotId Id { get; }

    public long Index => Id.Last.Index;

    public FeatureLevel Level { get; }

    public SnapshotImage Image { get; }

    public byte[] Bytes { get; }

    public byte[][] Pieces { get; }

    /// <summary>What its pieces come to.</summary>
    public ulong Digest { get; }

    public string Name { get; }

    public string PartName { get; }

    public static LogPosition PositionOf(long index) => new(1 + (index / 8), index);

    /// <summary>The end of the chunk by which a receiver knows that it has no use for it.</summary>
    public int RefusedAt(bool mayLackData) => Kind switch
    {
        OfferKind.OtherVersion => SnapshotImage.HeaderBytes,
        OfferKind.WrongDigest => Image.Ends[^2],
        OfferKind.Witness when !mayLackData => Image.Ends[1],
        _ => int.MaxValue,
    };
}
