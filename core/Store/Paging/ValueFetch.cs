using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A job that reads from disk the values that the next entry compares or keeps. It accesses only pages, so any thread may run it.</summary>
/// <param name="view">A view of the state just before the first entry. The job closes it when it is done.</param>
/// <param name="entries">The next entries. The values of all but the first are only cached, because earlier entries may change which values they need.</param>
internal sealed class ValueFetch(StoreView view, Entry[] entries) : StoreJob
{
    /// <summary>The maximum number of entries in one fetch.</summary>
    public const int EntriesMax = 256;

    private readonly ValuePrefetch _prefetch = new(view.Root, entries);

    public HeldValues Values { get; } = new(view.Root.Values);

    /// <summary>The value store that the values were read from.</summary>
    public IValueStore Source { get; } = view.Root.Values;

    /// <summary>The reason that a value could not be read, or null if all values were read.</summary>
    public string? Corruption { get; private set; }

    /// <summary>Whether the read failed with an I/O error, so that a later fetch may succeed.</summary>
    public bool IsReadFailure { get; private set; }

    public override bool Step()
    {
        if (_prefetch.Step(Readers)) return true;
        using (view)
        {
            StorageDamagedException? failure = Gather();
            (Corruption, IsReadFailure) = (failure?.Message, failure is { IsReadFailure: true });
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
        catch (StorageDamagedException corrupted)
        {
            return corrupted;
        }
    }
}
