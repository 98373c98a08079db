using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Reads from disk what the next entry compares or keeps. It touches nothing but pages, so any thread may do it.</summary>
/// <param name="view">Of the state just before the first entry. It is closed at the end.</param>
/// <param name="entries">The values of all but the first only go into the cache, for those before them may change what they need.</param>
internal sealed class ValueFetch(StoreView view, Entry[] entries) : StoreJob
{
    /// <summary>So many entries share one fetch.</summary>
    public const int EntriesMax = 256;

    private readonly ValuePrefetch _prefetch = new(view.Root, entries);

    public HeldValues Values { get; } = new(view.Root.Values);

    /// <summary>The state that the values are of.</summary>
    public IValueStore Source { get; } = view.Root.Values;

    /// <summary>Why a value cannot be read; null: all are there.</summary>
    public string? Damage { get; private set; }

    /// <summary>The system has refused the read, so a later fetch may succeed.</summary>
    public bool IsReadFailure { get; private set; }

    public override bool Step()
    {
        if (_prefetch.Step(Readers)) return true;
        using (view)
        {
            StorageDamagedException? failure = Gather();
            (Damage, IsReadFailure) = (failure?.Message, failure is { IsReadFailure: true });
        }

        return false;
    }

    private StorageDamagedException? Gather()
    {
        try
        {
            _ = Values.TryGather(entries[0], () => view.Root.Tree, _prefetch.Load);
            return null;
        }
        catch (StorageDamagedException damaged)
        {
            return damaged;
        }
    }
}
