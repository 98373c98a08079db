using DEngine.Tls;

namespace DEngine;

/// <content>
/// Handles TLS rejections. Waiting does not fix a certificate, so a client that has never connected fails its requests without waiting for their
/// timeout. It keeps reconnecting, and works once the certificate files are correct.
/// </content>
public sealed partial class DEngineClient
{
    /// <summary>The addresses that have failed in this round of connection attempts, and whether each failure was caused by a certificate.</summary>
    private readonly Dictionary<string, bool> _failedDials = [];

    private bool _isRejectedByTls;

    /// <summary>
    /// Whether the client has ever connected. If so, its setup was once correct, so a TLS rejection is treated as an error in a certificate renewal, and
    /// watches and pending locks survive it like any other outage.
    /// </summary>
    private bool _hasConnected;

    /// <summary>
    /// Records a failed connection attempt. Pending requests fail only if every address has failed and most failures were TLS rejections, because a minority of
    /// the nodes may just be misconfigured, and the others may be back in time. The caller must hold the lock.
    /// </summary>
    private void OnDialFailed(string address, Exception error)
    {
        if (_hasConnected) return;
        _failedDials[address] = error is TlsException { IsRejection: true };
        if (!Addresses.All(_failedDials.ContainsKey)) return;
        _isRejectedByTls = 2 * _failedDials.Count(static dial => dial.Value) > _failedDials.Count;
        _failedDials.Clear();
        if (!_isRejectedByTls) return;

        // The router knows whether a write may have happened over an earlier connection.
        foreach (ulong write in _writes.Keys) _router.Cancel(write);
        FailReads(NotServedError);
        FailStreams(NotServedError);
    }

    /// <summary>Records a successful connection. The caller must hold the lock.</summary>
    private void OnDialSucceeded()
    {
        _failedDials.Clear();
        (_isRejectedByTls, _hasConnected) = (false, true);
    }
}
