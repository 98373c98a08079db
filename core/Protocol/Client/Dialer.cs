using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>
/// Finds a node that completes a handshake. It tries the endpoints in turn, starting at a random one. If an endpoint is slow, it dials the next one
/// concurrently, and after failures it backs off exponentially. The class is pure.
/// </summary>
internal sealed class Dialer
{
    private const int PauseDoublingsMax = 16;

    /// <summary>
    /// After this many consecutive dials of learned endpoints, a configured endpoint is dialed. Behind a tunnel or a proxy, none of the members that a node has
    /// reported may be reachable.
    /// </summary>
    private const int LearnedInRowMax = 2;

    private readonly ClientRouterOptions _options;
    private readonly IClientPort _port;
    private readonly int _configuredCount;
    private NodeId[] _nodes;
    private readonly List<Dial> _dials = [];
    private DeterministicRandom _random;
    private long _lastConnection;
    private int _next;
    private int _nextConfigured;
    private int _learnedInRow;
    private NodeId _preferred;
    private TimeSpan _nextDial;
    private int _failures;

    public Dialer(int endpoints, ClientRouterOptions options, IClientPort port, ulong seed)
    {
        _options = options;
        _port = port;
        _random = new DeterministicRandom(seed);
        _configuredCount = endpoints;
        _nodes = new NodeId[endpoints];
        _next = (int)_random.Next(endpoints);
    }

    /// <summary>When <see cref="Tick"/> next has work to do.</summary>
    public TimeSpan NextDeadline
    {
        get
        {
            TimeSpan next = MayDial ? _nextDial : TimeSpan.MaxValue;
            foreach (Dial dial in _dials) next = dial.GiveUpAt < next ? dial.GiveUpAt : next;
            return next;
        }
    }

    private bool MayDial => _dials.Count < Math.Min(_nodes.Length, _options.DialsMax);

    /// <summary>Closes connections whose handshake has timed out, and dials the next endpoint when it is due.</summary>
    public void Tick(TimeSpan now)
    {
        for (int i = _dials.Count - 1; i >= 0; i--)
        {
            if (now < _dials[i].GiveUpAt) continue;
            _port.HangUp(_dials[i].Connection);
            OnFailed(i, now);
        }

        if (!MayDial || now < _nextDial) return;
        int endpoint = TakeConfiguredIfDue() ?? TakeEndpoint();
        _learnedInRow = endpoint < _configuredCount ? 0 : _learnedInRow + 1;
        var dial = new Dial(++_lastConnection, endpoint, now + _options.DialTimeout);
        _dials.Add(dial);
        _nextDial = now + _options.DialStagger;
        _port.Dial(dial.Connection, endpoint);
    }

    /// <summary>
    /// Accepts a connection whose handshake has succeeded, and closes the other connections in progress. Returns false if this connection had already been
    /// closed.
    /// </summary>
    public bool TryWin(long connection, NodeId node)
    {
        int won = _dials.FindIndex(dial => dial.Connection == connection);
        if (won < 0) return false;
        if (_dials[won].Endpoint < _nodes.Length) _nodes[_dials[won].Endpoint] = node;
        foreach (Dial dial in _dials)
        {
            if (dial.Connection != connection) _port.HangUp(dial.Connection);
        }

        _dials.Clear();
        _learnedInRow = 0;
        return true;
    }

    /// <summary>Handles a connection attempt that has failed or closed.</summary>
    public void OnClosed(long connection, TimeSpan now)
    {
        int failed = _dials.FindIndex(dial => dial.Connection == connection);
        if (failed >= 0) OnFailed(failed, now);
    }

    /// <summary>Schedules a new dial after a pause, because the established connection has ended.</summary>
    public void Restart(TimeSpan now) => _nextDial = now + NextPause();

    /// <summary>Dials the given leader's endpoint next, if that endpoint is known.</summary>
    public void Prefer(NodeId leader) => _preferred = leader;

    /// <summary>Resets the backoff, because a node has responded.</summary>
    public void OnResponse() => _failures = 0;

    public void Resize(int endpoints)
    {
        Array.Resize(ref _nodes, endpoints);
        _next %= endpoints;
    }

    /// <summary>Closes all connections in progress.</summary>
    public void Stop()
    {
        foreach (Dial dial in _dials) _port.HangUp(dial.Connection);
        _dials.Clear();
    }

    private void OnFailed(int dial, TimeSpan now)
    {
        _dials.RemoveAt(dial);
        TimeSpan next = now + NextPause();
        if (_dials.Count == 0 || next < _nextDial) _nextDial = next;
    }

    private int? TakeConfiguredIfDue()
    {
        for (int i = 0; i < _configuredCount && _learnedInRow >= LearnedInRowMax; i++)
        {
            _nextConfigured = (_nextConfigured + 1) % _configuredCount;
            if (!IsDialled(_nextConfigured)) return _nextConfigured;
        }

        return null;
    }

    private int TakeEndpoint()
    {
        int preferred = _preferred.IsNone ? -1 : Array.IndexOf(_nodes, _preferred);
        _preferred = NodeId.None;
        if (preferred >= 0 && !IsDialled(preferred)) return preferred;
        while (IsDialled(_next)) _next = (_next + 1) % _nodes.Length;
        int endpoint = _next;
        _next = (_next + 1) % _nodes.Length;
        return endpoint;
    }

    private bool IsDialled(int endpoint) => _dials.Exists(dial => dial.Endpoint == endpoint);

    private TimeSpan NextPause()
    {
        TimeSpan pause = _options.RedialMin * (1L << Math.Min(_failures++, PauseDoublingsMax));
        if (pause > _options.RedialMax) pause = _options.RedialMax;
        return pause * (0.5 + _random.NextDouble());
    }

    private readonly record struct Dial(long Connection, int Endpoint, TimeSpan GiveUpAt);
}
