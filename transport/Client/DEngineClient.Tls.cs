using DEngine.Tls;

namespace DEngine;

/// <content>Waiting does not fix a certificate, so a new client fails its requests early. It keeps reconnecting, and works once the files are correct.</content>
public sealed partial class DEngineClient
{
    /// <summary>The addresses that have failed in this round of dials, and whether it was over a certificate.</summary>
    private readonly Dictionary<string, bool> _failedDials = [];

    private bool _isRefusedByTls;

    /// <summary>The setup was right once, so a refusal is a slip in a renewal, and watches and waiting locks outlast it like any outage.</summary>
    private bool _hasConnected;

    /// <summary>Under the gate. A minority may only be wrongly set up, and the others may be back in time.</summary>
    private void OnDialFailed(string address, Exception error)
    {
        if (_hasConnected) return;
        _failedDials[address] = error is TlsException { IsRefusal: true };
        if (!Addresses.All(_failedDials.ContainsKey)) return;
        _isRefusedByTls = 2 * _failedDials.Count(static dial => dial.Value) > _failedDials.Count;
        _failedDials.Clear();
        if (!_isRefusedByTls) return;

        // The router knows whether a write may have happened over an earlier connection.
        foreach (ulong write in _writes.Keys) _router.Cancel(write);
        FailReads(NotServed);
        FailStreams(NotServed);
    }

    /// <summary>Under the gate.</summary>
    private void OnDialSucceeded()
    {
        _failedDials.Clear();
        (_isRefusedByTls, _hasConnected) = (false, true);
    }
}
