using DEngine.Core.Snapshots;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>A leader's snapshot: taken in order, kept over a restart, checked a portion in each step, and named only if it is what it was said to be.</summary>
internal sealed class ReceiveModel(TroubledDisk disk, DirectoryModel directory, long portionBytes)
{
    private GrowingFile? _file;
    private int _left;
    private long _wrongAt;
    private int _checked;
    private bool _mayLackData;

    /// <summary>That of which there is a part in the directory.</summary>
    public Offer? Part { get; private set; }

    /// <summary>Questions about it are answered without the disk.</summary>
    public Offer? LastReceived { get; set; }

    public bool IsChecking => _checked > 0;

    public long Length => _file?.Length ?? _left;

    /// <summary>An earlier process has left a part.</summary>
    public void Inherit(Offer offer, byte[] bytes) =>
        (Part, _left) = (offer, offer.Kind == OfferKind.OtherVersion ? 0 : offer.Image.EndWithin(bytes.AsSpan().CommonPrefixLength(offer.Bytes)));

    public void OnSaved(long index)
    {
        if (!IsChecking && Part?.Index < index) Drop();
    }

    /// <param name="sent">What has come.</param>
    /// <param name="found">The engine's answer, for the state in it and the words of a problem.</param>
    public SnapshotResult? Store(in SentPart sent, SnapshotResult? found)
    {
        Offer offer = sent.Offer;
        if (offer == LastReceived) return new SnapshotResult.Stored(offer.Id, offer.Bytes.Length);
        if ((offer != Part || _file is null) && !TryBegin(offer)) return Refuse(offer, 0);
        if (sent.Length > 0 && sent.Offset < Length) return null;
        if (sent.Length > 0 && sent.Offset == Length)
        {
            if (!_file!.TryAppend(sent.Length, offer.Bytes.Length - Length)) return Refuse(offer, Length);
            _wrongAt = Math.Min(_wrongAt, sent.WrongAt);
        }

        if (Length < offer.Bytes.Length) return new SnapshotResult.Stored(offer.Id, Length);
        (_checked, _mayLackData) = (SnapshotImage.HeaderBytes, sent.MayLackData);
        return Check(found);
    }

    public SnapshotResult? Check(SnapshotResult? found)
    {
        Offer offer = Part!;
        if (_mayLackData && (offer.Index == directory.LastSaved || directory.Undecided.Contains(offer.Index)))
        {
            // It might replace the one on which the log rests by one without data (K2).
            _checked = 0;
            Drop();
            return new SnapshotResult.Stored(offer.Id, 0);
        }

        int sound = offer.Image.EndWithin(_wrongAt);
        int refusedAt = offer.RefusedAt(_mayLackData);
        int pause = offer.Image.EndBeyond(_checked + portionBytes);
        bool isEnd = pause == offer.Image.Ends[^1] && offer.Kind != OfferKind.Unfinished;
        _checked = pause <= sound && pause < refusedAt && !isEnd ? pause : 0;

        // A check reports its steps, unless it only repeats those of an earlier check.
        if (IsChecking) return found is null ? null : new SnapshotResult.Stored(offer.Id, offer.Bytes.Length);
        if (refusedAt <= sound || _wrongAt < offer.Bytes.Length || offer.Kind > OfferKind.Witness)
        {
            Drop();
            if (refusedAt > sound) return new SnapshotResult.Stored(offer.Id, 0);
            if (offer.Kind == OfferKind.Witness) return new SnapshotResult.NotAgreed(offer.Id);
            return new SnapshotResult.Stored(offer.Id, 0) { Problem = (found as SnapshotResult.Stored)?.Problem ?? "some problem" };
        }

        disk.Syncs--;
        if (disk.Trouble == Trouble.NoRoomForNames) return new SnapshotResult.Stored(offer.Id, Length) { IsFull = true };
        Drop();
        LastReceived = offer;
        SnapshotRestore? restore = (found as SnapshotResult.Received)?.Restore;
        Promise.Same((restore?.StateDigest, restore?.LacksData), (offer.Digest, offer.Kind == OfferKind.Witness), "the state of a snapshot that has come");
        directory.Put(offer, isUndecided: true);
        return new SnapshotResult.Received(offer.Id, restore!);
    }

    /// <summary>What an earlier process has left is written again, for its sync may have failed (K5); what is not sound of it is cut off.</summary>
    private bool TryBegin(Offer offer)
    {
        directory.Retain();
        if (offer != Part) Drop();
        if (Part is null && disk.Trouble == Trouble.NoRoomForNames) return false;
        var file = new GrowingFile(disk, portionBytes, 0);
        if (_left > 0 && !file.TryAppend(_left, room: 0)) return false;
        if (Part is not null) Promise.Same(disk.CutTo, _left, "the length to which an inherited part is cut");
        (Part, _file, _wrongAt) = (offer, file, long.MaxValue);
        return true;
    }

    private SnapshotResult.Stored Refuse(Offer offer, long length)
    {
        directory.MakeRoom();
        return new SnapshotResult.Stored(offer.Id, length) { IsFull = true };
    }

    private void Drop() => (Part, _file, _left) = (null, null, 0);
}

/// <summary>Bytes from a leader.</summary>
/// <param name="Offer">Of what.</param>
/// <param name="Offset">Where they begin.</param>
/// <param name="Length">0: a question.</param>
/// <param name="WrongAt">A byte that the sender has read wrongly; beyond the end: none.</param>
/// <param name="MayLackData">The receiver agrees to be a witness.</param>
internal readonly record struct SentPart(Offer Offer, int Offset, int Length, long WrongAt, bool MayLackData);
