using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Access;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine;

/// <content>Logins, permissions and the audit log. The engine's own members and <see cref="Client"/> are the application's, and check nothing.</content>
public sealed partial class EmbeddedEngine
{
    private readonly EngineClient?[] _anonymous = new EngineClient?[2];
    private Task _auditing = Task.CompletedTask;

    /// <summary>The check that every face of the node uses.</summary>
    internal AccessGate Access => Service.Access;

    internal TimeSpan TokenLifetime => TimeSpan.FromSeconds(_options.Auth.TokenTtlSecs);

    /// <summary>For the callers of etcd's API.</summary>
    internal TokenUses TokenUses => field ??= new TokenUses(_loop, TokenLifetime);

    /// <summary>A client that may do what a caller from the network may.</summary>
    /// <remarks>
    /// While authentication is off, anonymous callers share one, so that their renewals of leases are batched. A request that may watch names its
    /// <see cref="RequestContext.Connection"/>, and gets a client of its own.
    /// </remarks>
    internal IKeyValueClient ClientFor(Caller caller, bool insistsOnConsistency = false, string? connection = null)
    {
        if (!caller.IsAnonymous || Access.IsEnabled || connection is not null) return Create(caller);
        return _anonymous[insistsOnConsistency ? 1 : 0] ??= Create(Caller.From(origin: ""));

        EngineClient Create(Caller asking) =>
            new(Service, new RequestContext(asking) { IsRemote = true, InsistsOnConsistency = insistsOnConsistency, Connection = connection });
    }

    /// <inheritdoc cref="AccessGate.IssueTokenAsync"/>
    internal Task<string> IssueTokenAsync(string name, string password, string origin, CancellationToken cancellationToken) =>
        Access.IssueTokenAsync(name, password, origin, TokenLifetime, cancellationToken);

    private void StartAudit()
    {
        _loop.Access.OnChange = change =>
        {
            Access.Audit.OnChange(change);
            if (change is { Command.Action: AccessAction.Enable, Status: AccessStatus.Ok }) WarnOfClearText();
        };
        if (Access.IsEnabled) WarnOfClearText();
        _auditing = VitalTask.RunAsync(() => AuditWriter.RunAsync(Access.Audit.Lines, _options.Auth.AuditLogPath, _services.LoggerFactory, NodeId), OnFatal);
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

    [LoggerMessage(462, LogLevel.Warning, "Node {Node} requires logins but accepts clear text: passwords can be read on the network, and any process can pose as a member. See docs/operating/security.md for [tls].")]
    private static partial void LoginsInClearText(ILogger logger, uint node);
}
