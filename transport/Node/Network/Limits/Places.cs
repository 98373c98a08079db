using System.Net.Sockets;
using DEngine.Runtime.Polling;
using DEngine.Threads;

namespace DEngine.Network.Limits;

/// <summary>So many connections of one kind. One that is closed, such as by the HTTP server, frees its place by that. Any thread.</summary>
internal sealed class Places(int max)
{
    private const int PausesMax = 100;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan Impatience = TimeSpan.FromSeconds(2);

    private readonly MonotonicClock _clock = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<Socket, (long Number, TimeSpan At)> _arrivals = [];
    private long _arrived;
    private int _sweepAt;
    private TimeSpan _waitsFrom;

    public int Count
    {
        get
        {
            lock (_gate) return Sweep();
        }
    }

    /// <summary>False: all places are taken.</summary>
    public bool TryTake(Socket socket)
    {
        lock (_gate)
        {
            if (_arrivals.ContainsKey(socket)) return true;
            if (_arrivals.Count >= _sweepAt && Sweep() >= max) return false;
            _arrivals[socket] = (++_arrived, _clock.Now);
            return true;
        }
    }

    /// <summary>Closes the oldest connection if all places are taken.</summary>
    public void Take(Socket socket)
    {
        Socket oldest;
        lock (_gate)
        {
            if (TryTake(socket)) return;
            oldest = _arrivals.MinBy(place => place.Value.Number).Key;
            _arrivals.Remove(oldest);
            _arrivals[socket] = (++_arrived, _clock.Now);
        }

        PolledStream.Close(oldest);
    }

    /// <summary>Closes the oldest connection that may give way and has been here for so long, and takes its place. False: there is none.</summary>
    public bool TryReplace(Socket socket, TimeSpan ageMin, Func<Socket, bool> mayGiveWay)
    {
        Socket? oldest = null;
        lock (_gate)
        {
            (long numberMax, TimeSpan now) = (long.MaxValue, _clock.Now);
            foreach ((Socket other, (long number, TimeSpan at)) in _arrivals)
            {
                if (number < numberMax && now - at >= ageMin && mayGiveWay(other)) (oldest, numberMax) = (other, number);
            }

            if (oldest is null) return false;
            _arrivals.Remove(oldest);
            _arrivals[socket] = (++_arrived, now);
        }

        PolledStream.Close(oldest);
        return true;
    }

    /// <summary>Moves a connection here, after a moment's wait if that spares another one. False: it has lost its place meanwhile.</summary>
    public async Task<bool> TakeFromAsync(Places before, Socket socket)
    {
        while (!TryTake(socket))
        {
            if (socket.SafeHandle.IsClosed) return false;
            if (_clock.Now < _waitsFrom) Take(socket);
            else await WaitForRoomAsync().ConfigureAwait(false);
        }

        return before.GiveBack(socket);
    }

    /// <summary>Waits a moment while all places are taken. If none comes free by that, it does not wait again for a while.</summary>
    public async Task WaitForRoomAsync()
    {
        for (int pauses = 1; Count == max && _clock.Now >= _waitsFrom; pauses++)
        {
            long arrived = Volatile.Read(ref _arrived);
            await Task.Delay(Pause).ConfigureAwait(false);
            if (arrived != Volatile.Read(ref _arrived)) pauses = 0;
            if (pauses == PausesMax) _waitsFrom = _clock.Now + Impatience;
        }
    }

    /// <summary>False: it had no place here.</summary>
    public bool GiveBack(Socket socket)
    {
        lock (_gate) return _arrivals.Remove(socket);
    }

    private int Sweep()
    {
        foreach (Socket socket in _arrivals.Keys)
        {
            if (socket.SafeHandle.IsClosed) _arrivals.Remove(socket);
        }

        _sweepAt = Math.Min(max, 64 + (2 * _arrivals.Count));
        return _arrivals.Count;
    }
}
