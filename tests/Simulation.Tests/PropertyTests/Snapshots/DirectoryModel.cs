namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>A whole snapshot in the directory.</summary>
internal sealed class KeptFile(Offer offer)
{
    public Offer Offer => offer;

    /// <summary>The one byte that is wrong or cannot be read; null: none.</summary>
    public int? BadByte { get; set; }

    /// <summary>Where the chunk with that byte begins.</summary>
    public int? BadChunk => BadByte is { } at ? offer.Image.EndWithin(at) : null;

    public bool IsKnownDamaged { get; set; }

    /// <summary>It was received, and the log does not rest on it yet.</summary>
    public bool IsUndecided { get; set; }

    /// <summary>How far its checksums have been followed for peers.</summary>
    public int Checked { get; set; }
}

/// <summary>Which snapshots one life of a node must have in its directory (docs/internals/snapshot-format.md; K2, Y4, S3).</summary>
internal sealed class DirectoryModel(TroubledDisk disk, int retainCount)
{
    /// <summary>By index.</summary>
    public SortedList<long, KeptFile> Whole { get; } = [];

    /// <summary>Names of those that were set aside.</summary>
    public SortedSet<string> Aside { get; } = new(StringComparer.Ordinal);

    /// <summary>Indexes of the received ones of which the node's word has not come.</summary>
    public List<long> Undecided { get; } = [];

    /// <summary>Index of the last one that the node has saved itself.</summary>
    public long LastSaved { get; set; }

    public KeptFile? Newest => Whole.Count == 0 ? null : Whole.GetValueAtIndex(Whole.Count - 1);

    public bool HasDecidedBeyond(long index) => Whole.Values.Any(file => file.Offer.Index > index && !file.IsUndecided);

    public void Put(Offer offer, bool isUndecided)
    {
        // One that newer ones have overtaken may be gone again.
        Promise.Holds(!disk.Exists(offer.Name) || disk.Inner.Peek(offer.Name).AsSpan().SequenceEqual(offer.Bytes), "a new snapshot has the right bytes");
        Whole[offer.Index] = new KeptFile(offer) { IsUndecided = isUndecided };
        if (isUndecided) Undecided.Add(offer.Index);
        else SetAsideDamagedBefore(offer.Index);
    }

    public void Keep(long index)
    {
        Undecided.Remove(index);
        if (Whole.TryGetValue(index, out KeptFile? file) && file.IsUndecided)
        {
            file.IsUndecided = false;
            SetAsideDamagedBefore(index);
        }

        Retain();
    }

    /// <summary>The file goes, unless it stands for another snapshot of that position by now.</summary>
    public void Refuse(long index)
    {
        Undecided.Remove(index);
        if (index == LastSaved || Undecided.Contains(index)) return;
        Whole.Remove(index);
        Promise.Holds(!disk.HasUnsyncedDeletion, "a refused snapshot is removed durably");
    }

    /// <summary>A damaged one keeps its name for as long as the log may rest on it.</summary>
    public void OnDamageFound(KeptFile file)
    {
        file.IsKnownDamaged = true;
        if (HasDecidedBeyond(file.Offer.Index)) SetAside(file);
    }

    public void Retain() => KeepNewest(retainCount + Undecided.Count);

    /// <summary>All goes that no start can need.</summary>
    public void MakeRoom()
    {
        if (Undecided.Count > 0) return;
        if (!Whole.Values.Any(file => file.IsKnownDamaged)) KeepNewest(1);
        Aside.Clear();
    }

    /// <summary>The directory has these files and no others.</summary>
    /// <param name="unfinished">Those that are being written; null stands for none.</param>
    public void Compare(params ReadOnlySpan<string?> unfinished)
    {
        List<string> due = [.. Aside];
        for (int i = 0; i < Whole.Count; i++) due.Add(Whole.GetValueAtIndex(i).Offer.Name);
        foreach (string? name in unfinished)
        {
            if (name is not null) due.Add(name);
        }

        due.Sort(StringComparer.Ordinal);
        IReadOnlyList<string> found = disk.Inner.Shown();
        if (!found.SequenceEqual(due)) Promise.Same(string.Join(' ', found), string.Join(' ', due), "the directory");
    }

    private void KeepNewest(int count)
    {
        while (Whole.Count > count) Whole.RemoveAt(0);
        while (Aside.Count > count) Aside.Remove(Aside.Min!);
    }

    private void SetAsideDamagedBefore(long index)
    {
        foreach (KeptFile file in Whole.Values.Where(file => file.IsKnownDamaged && file.Offer.Index < index).ToArray()) SetAside(file);
    }

    private void SetAside(KeptFile file)
    {
        file.IsUndecided = false;
        if (disk.Trouble == Trouble.NoRoomForNames) return;
        Whole.Remove(file.Offer.Index);
        Aside.Add(SnapshotImage.NameOf(file.Offer.Id.Last, ".damaged"));
    }
}
