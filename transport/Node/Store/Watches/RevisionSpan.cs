namespace DEngine.Store;

/// <summary>The first and the last revision of a set of changes. The default value is the empty span.</summary>
internal readonly record struct RevisionSpan(long First, long Last)
{
    public bool IsEmpty => Last == 0;

    public RevisionSpan Union(RevisionSpan other) =>
        IsEmpty ? other : other.IsEmpty ? this : new RevisionSpan(Math.Min(First, other.First), Math.Max(Last, other.Last));
}
