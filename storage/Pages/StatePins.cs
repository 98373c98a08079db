using System.Collections.Concurrent;

namespace DEngine.Storage.Pages;

/// <summary>
/// The states that backups and transfers read, for minutes or hours (K7). Each keeps only the pages that have held a version which it may show, so what is
/// written and overwritten meanwhile does not pile up.
/// </summary>
internal sealed class StatePins
{
    private readonly ConcurrentDictionary<StatePin, long> _revisions = new();

    /// <summary>For the published state, on the loop, so that no save of a later state can miss it. Any thread may dispose of it.</summary>
    public IDisposable Pin(long revision)
    {
        var pin = new StatePin(this);
        _revisions[pin] = revision;
        return pin;
    }

    /// <summary>Of a page that the published state has given up.</summary>
    /// <returns>Tells whether a state that was pinned before still needs it.</returns>
    public Func<bool> NeedOf(Page page)
    {
        StatePin[] pins = [.. _revisions.Where(pinned => pinned.Value >= page.OldestRevision).Select(static pinned => pinned.Key)];
        return () => Array.Exists(pins, _revisions.ContainsKey);
    }

    private sealed class StatePin(StatePins pins) : IDisposable
    {
        public void Dispose() => pins._revisions.TryRemove(this, out _);
    }
}
