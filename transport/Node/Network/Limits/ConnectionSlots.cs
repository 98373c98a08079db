using System.Net.Sockets;
using System.Runtime.InteropServices;
using DEngine.Threads;

namespace DEngine.Network.Limits;

/// <summary>
/// A fixed number of slots for one kind of connection. A connection frees its slot simply by being closed, for example by the HTTP server. Thread-safe.
/// </summary>
/// <param name="max">The number of slots.</param>
/// <param name="ownerOf">
/// Returns a connection's owner, which may change while the connection is open. If it is null, all connections have the same owner.
/// </param>
/// <param name="rankOf">Ranks an owner's connections. The one with the lowest rank is closed first. If it is null, the oldest is closed first.</param>
internal sealed class ConnectionSlots(int max, Func<Socket, Owner>? ownerOf = null, Func<Socket, (ConnectionWork Work, long Order)>? rankOf = null)
{
    private const int PausesMax = 100;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan NoWaitPeriod = TimeSpan.FromSeconds(2);

    private readonly MonotonicClock _clock = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<Socket, (long Number, TimeSpan At)> _arrivals = [];
    private long _arrived;
    private int _sweepAt;
    private TimeSpan _waitsFrom;

    /// <summary>Returns whether there is enough memory for this many connections. If it is null, there always is.</summary>
    public Func<int, bool>? HasMemoryFor { get; init; }

    public int Count
    {
        get
        {
            lock (_gate) return Sweep();
        }
    }

    public Socket[] Sockets
    {
        get
        {
            lock (_gate)
            {
                Sweep();
                return [.. _arrivals.Keys];
            }
        }
    }

    /// <summary>Gives a connection a free slot. Returns false if there is none.</summary>
    public bool TryTake(Socket socket)
    {
        lock (_gate)
        {
            if (_arrivals.ContainsKey(socket)) return true;
            if (_arrivals.Count >= _sweepAt && Sweep() >= max) return false;
            if (HasMemoryFor is { } fits && !fits(_arrivals.Count + 1) && !fits(Sweep() + 1)) return false;
            _arrivals[socket] = (++_arrived, _clock.Now);
            return true;
        }
    }

    /// <summary>Gives a connection a slot. If none is free, closes the lowest-ranked connection of the owner that has the most.</summary>
    public void Take(Socket socket)
    {
        Socket lowest;
        lock (_gate)
        {
            if (TryTake(socket)) return;
            lowest = FindLargest(socket).Lowest!;
            _arrivals.Remove(lowest);
            _arrivals[socket] = (++_arrived, _clock.Now);
        }

        Eviction.Close(lowest);
    }

    /// <summary>
    /// Like <see cref="Take"/>, but evicts a connection only if <see cref="Owner.MustGiveUpSlot"/> is true for its owner.
    /// Returns false if the new connection gets no slot.
    /// </summary>
    public bool TryTakeFromLargest(Socket socket)
    {
        Socket lowest;
        lock (_gate)
        {
            if (TryTake(socket)) return true;
            if (FindLargest(socket) is not (Socket found, GivesWay: true)) return false;
            _arrivals.Remove(lowest = found);
            _arrivals[socket] = (++_arrived, _clock.Now);
        }

        Eviction.Close(lowest);
        return true;
    }

    /// <summary>Closes the lowest-ranked connection of the owner that has the most. Returns false if there is no connection.</summary>
    public bool TryEvict()
    {
        Socket? lowest;
        lock (_gate)
        {
            lowest = FindLargest(newcomer: null).Lowest;
            if (lowest is null) return false;
            _arrivals.Remove(lowest);
        }

        Eviction.Close(lowest);
        return true;
    }

    /// <summary>Returns whether another owner would have to give up a slot for this connection.</summary>
    public bool HasLargerOwner(Socket socket)
    {
        lock (_gate) return FindLargest(socket).GivesWay;
    }

    /// <summary>
    /// Closes the oldest connection that may be evicted and has held its slot for at least <paramref name="ageMin"/>, and gives its slot to the new connection.
    /// Returns false if there is no such connection.
    /// </summary>
    public bool TryReplace(Socket socket, TimeSpan ageMin, Func<Socket, bool> mayGiveWay)
    {
        Socket? oldest = null;
        lock (_gate)
        {
            if (_arrivals.ContainsKey(socket)) return true;
            (long numberMax, TimeSpan now) = (long.MaxValue, _clock.Now);
            foreach ((Socket other, (long number, TimeSpan at)) in _arrivals)
            {
                if (number < numberMax && now - at >= ageMin && mayGiveWay(other)) (oldest, numberMax) = (other, number);
            }

            if (oldest is null) return false;
            _arrivals.Remove(oldest);
            _arrivals[socket] = (++_arrived, now);
        }

        Eviction.Close(oldest);
        return true;
    }

    /// <summary>
    /// Moves a connection here from other slots, after a short wait if that avoids evicting another connection. Returns false if it has lost its previous slot
    /// in the meantime.
    /// </summary>
    public async Task<bool> TakeFromAsync(ConnectionSlots before, Socket socket)
    {
        while (!TryTake(socket))
        {
            if (socket.SafeHandle.IsClosed) return false;
            if (_clock.Now < _waitsFrom) Take(socket);
            else await WaitForFreeSlotAsync().ConfigureAwait(false);
        }

        return before.Release(socket);
    }

    /// <summary>Waits briefly while all slots are in use. If none becomes free in that time, further calls do not wait for a while.</summary>
    public async Task WaitForFreeSlotAsync()
    {
        for (int pauses = 1; Count == max && _clock.Now >= _waitsFrom; pauses++)
        {
            long arrived = Volatile.Read(ref _arrived);
            await Task.Delay(Pause).ConfigureAwait(false);
            if (arrived != Volatile.Read(ref _arrived)) pauses = 0;
            if (pauses == PausesMax) _waitsFrom = _clock.Now + NoWaitPeriod;
        }
    }

    /// <summary>Releases a connection's slot. Returns false if it had no slot here.</summary>
    public bool Release(Socket socket)
    {
        lock (_gate) return _arrivals.Remove(socket);
    }

    /// <summary>Finds the owner that has the most connections, and its lowest-ranked connection. Among equal ranks, that is the oldest connection.</summary>
    private (Socket? Lowest, bool GivesWay) FindLargest(Socket? newcomer)
    {
        Dictionary<Owner, Share> shares = [];
        foreach ((Socket socket, (long arrival, _)) in _arrivals)
        {
            ((ConnectionWork, long), long) rank = (rankOf?.Invoke(socket) ?? default, arrival);
            ref Share share = ref CollectionsMarshal.GetValueRefOrAddDefault(shares, OwnerOf(socket), out _);
            share = share.Count == 0 || rank.CompareTo(share.LowestRank) < 0 ? new(share.Count + 1, rank, socket) : share with { Count = share.Count + 1 };
        }

        Share largest = shares.Values.DefaultIfEmpty().MinBy(static share => (-share.Count, share.LowestRank));
        return (largest.Lowest, newcomer is not null && Owner.MustGiveUpSlot(largest.Count, shares.GetValueOrDefault(OwnerOf(newcomer)).Count));
    }

    private Owner OwnerOf(Socket socket) => ownerOf?.Invoke(socket) ?? default;

    private int Sweep()
    {
        foreach (Socket socket in _arrivals.Keys)
        {
            if (socket.SafeHandle.IsClosed) _arrivals.Remove(socket);
        }

        _sweepAt = Math.Min(max, 64 + (2 * _arrivals.Count));
        return _arrivals.Count;
    }

    /// <summary>The connections of one owner.</summary>
    private readonly record struct Share(int Count, ((ConnectionWork Work, long Order) Use, long Arrival) LowestRank, Socket? Lowest);
}
