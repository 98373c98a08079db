using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A reader of a past revision that wants to save what a compaction would take from it.</summary>
internal interface IDropWatcher
{
    /// <summary>The first so many of these changes are about to be dropped; their values can still be pinned. On the loop, so it must not walk them.</summary>
    void OnDropping(ChangeList changes, int count);
}

/// <summary>The watchers of one history. They change no state. The writer announces; any thread comes and goes.</summary>
internal sealed class DropWatchers
{
    private ImmutableArray<IDropWatcher> _watchers = [];
    private long _droppedRevision;

    /// <returns>It is told of every change behind this revision. Each side writes before it reads, with a full fence between, so one of them sees the other.</returns>
    public long Add(IDropWatcher watcher)
    {
        _ = ImmutableInterlocked.Update(ref _watchers, static (watchers, added) => watchers.Add(added), watcher);
        return Volatile.Read(ref _droppedRevision);
    }

    public void Remove(IDropWatcher watcher) => ImmutableInterlocked.Update(ref _watchers, static (watchers, removed) => watchers.Remove(removed), watcher);

    public void Announce(ChangeList changes, int count)
    {
#pragma warning disable RS0030 // The fence that Add relies on.
        _ = Interlocked.Exchange(ref _droppedRevision, changes[count - 1].Revision);
#pragma warning restore RS0030
        foreach (IDropWatcher watcher in _watchers) watcher.OnDropping(changes, count);
    }
}
