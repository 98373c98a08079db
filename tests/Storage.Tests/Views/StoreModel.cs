using System.Collections.Immutable;

namespace DEngine.Storage.Tests.Views;

/// <summary>An immutable model of a store with history, with one sorted dictionary for each revision. It shares no code with the store.</summary>
internal sealed record StoreModel
{
    /// <summary>The state at each revision, starting with revision 0.</summary>
    public ImmutableList<ImmutableSortedDictionary<string, ModelVersion>> States { get; private init; } = [Nothing, Nothing];

    public ImmutableList<ModelChange> Changes { get; private init; } = [];

    public int CompactRevision { get; private init; } = 1;

    public int Index => States.Count - 1;

    public ImmutableSortedDictionary<string, ModelVersion> Present => States[^1];

    private static ImmutableSortedDictionary<string, ModelVersion> Nothing => ImmutableSortedDictionary.Create<string, ModelVersion>(StringComparer.Ordinal);

    /// <summary>Begins the revision to which the next changes belong.</summary>
    public StoreModel NextEntry() => this with { States = States.Add(Present) };

    public StoreModel Put(string key, byte[] value) =>
        With(key, Present.TryGetValue(key, out ModelVersion? old)
            ? new(key, value, old.CreateRevision, Index, old.Version + 1)
            : new(key, value, Index, Index, 1));

    public StoreModel Delete(string from, string before) => Present.Keys
        .Where(key => string.CompareOrdinal(key, from) >= 0 && string.CompareOrdinal(key, before) < 0)
        .Aggregate(this, static (model, key) => model.With(key, null));

    /// <summary>A compaction never goes beyond the last change.</summary>
    public StoreModel Compact(int revision) =>
        this with { CompactRevision = Math.Clamp(revision, CompactRevision, Changes.IsEmpty ? 1 : Changes[^1].Revision) };

    private StoreModel With(string key, ModelVersion? version) => this with
    {
        States = States.SetItem(Index, version is null ? Present.Remove(key) : Present.SetItem(key, version)),
        Changes = Changes.Add(new ModelChange(Index, version ?? new(key, [], 0, Index, 0), Present.GetValueOrDefault(key))),
    };
}

/// <summary>One version of a key. Version 0 is a deletion.</summary>
internal sealed record ModelVersion(string Key, byte[] Value, long CreateRevision, long Revision, long Version);

internal sealed record ModelChange(int Revision, ModelVersion Made, ModelVersion? Replaced);
