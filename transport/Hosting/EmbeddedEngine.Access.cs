using DEngine.Core.StateMachine.Access;
using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine;

/// <content>Logins, permissions and the audit log. The engine's own members and <see cref="Client"/> are the application's, and check nothing.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>A check waits so long for a leader. It is below the time after which a native client leaves a silent node.</summary>
    private static readonly TimeSpan CheckPatience = TimeSpan.FromSeconds(2);

    private Task _auditing = Task.CompletedTask;
    private EngineClient? _anonymous;

    /// <summary>The check that every face of the node uses.</summary>
    internal AccessGate Access => _client.Access;

    /// <summary>A client that may do what the caller may. Its watches end when this node hears no leader for long.</summary>
    /// <remarks>While authentication is off, anonymous callers share one, so that their renewals of leases are batched.</remarks>
    internal IKeyValueClient ClientFor(Caller caller) =>
        caller.IsAnonymous && !Access.IsEnabled ? _anonymous ??= _client.ForRemoteCallers(Caller.From(origin: "")) : _client.ForRemoteCallers(caller);

    private void StartAccess()
    {
        var audit = new AuditLog(NodeId);
        _loop.Access.OnChange = change =>
        {
            audit.OnChange(change);
            if (change is { Command.Action: AccessAction.Enable, Status: AccessStatus.Ok }) WarnOfClearText();
        };
        if (_loop.Access.Published.IsEnabled) WarnOfClearText();
        _client.Access = new AccessGate(_loop.Access, CatchUpForCheckAsync, ForeseeAccessAsync, audit, TimeSpan.FromSeconds(_options.Auth.TokenTtlSecs));
        _auditing = VitalTask.RunAsync(() => AuditWriter.RunAsync(audit.Lines, _options.Auth.AuditLogPath, _services.LoggerFactory, NodeId), OnFatal);
    }

    private void WarnOfClearText()
    {
        if (_options.Tls is not { EnableTls: true, AllowClearText: false }) LoginsInClearText(_log, NodeId);
    }

    private Task CloseAuditAsync()
    {
        Access.Audit.Close();
        return _auditing;
    }

    private async Task CatchUpForCheckAsync(CancellationToken cancellationToken)
    {
        // Below feature level 0.2 there are no users.
        if (_loop.Counters.Members.Level == FeatureLevel.First || Metrics.IsWitness) return;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(CheckPatience);
        try
        {
            await _client.CatchUpAsync(patience.Token).ConfigureAwait(false);
        }
        catch (Exception error) when (error is DEngineException or OperationCanceledException)
        {
            // The node's own state decides.
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private async Task<AccessState> ForeseeAccessAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await _loop.CallAsync(static (node, _) => node.Logins.Deciding(hasCaughtUp: true, isJudgedAgain: true)!, cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException(NodeCondition.Stopped);
        }
    }

    [LoggerMessage(462, LogLevel.Warning, "Node {Node} requires logins but accepts clear text: passwords can be read on the network, and any process can pose as a member. See docs/security.md for [tls].")]
    private static partial void LoginsInClearText(ILogger logger, uint node);
}
