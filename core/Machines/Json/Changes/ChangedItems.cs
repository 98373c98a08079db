using System.Collections;
using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Json;

/// <summary>An item of a collection that may not have been in the previous state.</summary>
/// <param name="Key">Null unless the collection is a dictionary.</param>
/// <param name="Value">The item.</param>
/// <param name="Before">The item that it appears to replace, or null if there is none.</param>
internal readonly record struct ChangedItem(object? Key, object? Value, object? Before = null);

/// <summary>
/// Finds the items that one version of an immutable collection has and another lacks. The result may also include unchanged items. If the versions are swapped,
/// the same items are skipped, and the same pairs are formed.
/// </summary>
/// <param name="type">The type of the collection.</param>
internal sealed class ChangedItems(Type type)
{
    private readonly SharedTree? _tree = SharedTree.Of(type);
    private readonly SharedQueue? _queue = TypeFacts.Is(type, typeof(ImmutableQueue<>)) ? SharedQueue.Of(type) : null;

    /// <param name="before">The earlier version, or null if there is none.</param>
    /// <param name="now">The current version, which has the same type.</param>
    public IEnumerable<ChangedItem> Between(object? before, object now)
    {
        if (before is null) return All(now);

        // Enumerating all of an array is acceptable, because the command itself has already copied it.
        (List<ChangedItem> removed, List<ChangedItem> added) = _tree?.Differences(before, now) ?? _queue?.Differences(before, now)
            ?? ([.. All(before)], [.. All(now)]);
        return now is IDictionary ? PairByKey(removed, added) : PairByPlace(removed, added);
    }

    private static IEnumerable<ChangedItem> All(object collection)
    {
        if (collection is IDictionary dictionary)
        {
            for (IDictionaryEnumerator items = dictionary.GetEnumerator(); items.MoveNext();) yield return new(items.Key, items.Value);
        }
        else
        {
            foreach (object? item in (IEnumerable)collection) yield return new(null, item);
        }
    }

    private static IEnumerable<ChangedItem> PairByKey(List<ChangedItem> removed, List<ChangedItem> added)
    {
        TrimSameEnds(removed, added);
        if (removed.Count == 0) return added;
        if (removed is [var was] && added is [var now] && was.Key!.Equals(now.Key)) return [now with { Before = was.Value }];
        Dictionary<object, object?> old = [];
        foreach (ChangedItem item in removed) old.TryAdd(item.Key!, item.Value);
        return added.Select(item => old.Remove(item.Key!, out object? before) ? item with { Before = before } : item);
    }

    private static IEnumerable<ChangedItem> PairByPlace(List<ChangedItem> removed, List<ChangedItem> added)
    {
        TrimSameEnds(removed, added);
        if (removed.Count > 0 && added.Count > 0 && removed.Count + added.Count > 2) (removed, added) = (Without(removed, added), Without(added, removed));
        return added.Select((item, place) => place < removed.Count ? item with { Before = removed[place].Value } : item);
    }

    /// <summary>Returns the items that remain after each of the others has removed one item that is the same object. Null items are omitted.</summary>
    private static List<ChangedItem> Without(List<ChangedItem> items, List<ChangedItem> others)
    {
        var shared = new ObjectBag();
        foreach (ChangedItem other in others)
        {
            if (other.Value is not null) shared.Add(other.Value);
        }

        return items.FindAll(item => item.Value is not null && !shared.Take(item.Value));
    }

    private static void TrimSameEnds(List<ChangedItem> removed, List<ChangedItem> added)
    {
        int shorter = Math.Min(removed.Count, added.Count), first = 0, last = 0;
        while (first < shorter && IsSame(removed[first], added[first])) first++;
        while (first + last < shorter && IsSame(removed[^(last + 1)], added[^(last + 1)])) last++;
        foreach (List<ChangedItem> items in (ReadOnlySpan<List<ChangedItem>>)[removed, added])
        {
            items.RemoveRange(items.Count - last, last);
            items.RemoveRange(0, first);
        }

        static bool IsSame(ChangedItem one, ChangedItem other) => ValueRule.IsSame(one.Key, other.Key) && ValueRule.IsSame(one.Value, other.Value);
    }
}
