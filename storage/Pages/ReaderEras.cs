using System.Diagnostics.CodeAnalysis;

namespace DEngine.Storage.Pages;

/// <summary>
/// Lets a page outlive every reader that may still come to it (K7). A reader pins the present era and then takes a state. What is retired ends its era, and is given
/// up when no reader is left in that era or an earlier one.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "It is the readers that dispose of an era, each once.")]
internal sealed class ReaderEras
{
    private readonly Queue<(Era Era, Action GiveUp)> _ended = new();
    private Era _present = new();

    /// <summary>Something waits for its readers. The snapshots' thread.</summary>
    public bool IsWaiting => _ended.Count > 0;

#pragma warning disable RS0030 // Readers count themselves in and out, each with a full fence.
    /// <summary>Any thread. Disposed of exactly once.</summary>
    public IDisposable Pin()
    {
        while (true)
        {
            Era era = Volatile.Read(ref _present);
            Interlocked.Increment(ref era.Readers);
            if (Volatile.Read(ref _present) == era) return era;
            era.Dispose();
        }
    }

    /// <summary>No state that is taken from now on needs it. The snapshots' thread.</summary>
    public void Retire(Action giveUp) => _ended.Enqueue((Interlocked.Exchange(ref _present, new Era()), giveUp));

    /// <summary>The snapshots' thread.</summary>
    public void GiveUpUnread()
    {
        while (_ended.TryPeek(out (Era Era, Action GiveUp) oldest) && Volatile.Read(ref oldest.Era.Readers) == 0) _ended.Dequeue().GiveUp();
    }

    private sealed class Era : IDisposable
    {
        public int Readers;

        public void Dispose() => Interlocked.Decrement(ref Readers);
    }
#pragma warning restore RS0030
}
