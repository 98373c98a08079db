using DEngine.Network.Access;
using DEngine.Protocol.Access;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>
/// Manages authentication, tokens and the audit log for the node's remote callers. The application's own calls are never checked. Thread-safe.
/// </summary>
internal sealed partial class NodeAuthentication(NodeContext context, NodeLoop loop, AccessGate access)
{
    private Task _auditing = Task.CompletedTask;

    /// <summary>The access check that all of the node's front ends use.</summary>
    public AccessGate Access => access;

    public TimeSpan TokenLifetime => TimeSpan.FromSeconds(context.Options.Auth.TokenTtlSecs);

    /// <summary>Tracks the use of tokens by callers of the etcd API.</summary>
    public TokenUses TokenUses => field ??= new TokenUses(loop, TokenLifetime);

    /// <inheritdoc cref="AccessGate.IssueTokenAsync"/>
    public Task<string> IssueTokenAsync(string name, string password, string origin, CancellationToken cancellationToken) =>
        access.IssueTokenAsync(name, password, origin, TokenLifetime, cancellationToken);

    /// <summary>Returns the name of the caller's user, or null if authentication is disabled or the caller has no user.</summary>
    public string? UserOf(Caller caller) => access.IsEnabled ? caller.UserIn(access.State)?.Name : null;

    /// <summary>Starts writing the audit log. Call it before the event loop starts.</summary>
    public void StartAudit(Action<Exception> onFatal)
    {
        loop.Access.OnChange = change =>
        {
            access.Audit.OnChange(change);
            if (change is { Command.Action: AccessAction.Enable, Status: AccessStatus.Ok }) WarnOfClearText();
        };
        if (access.IsEnabled) WarnOfClearText();
        _auditing = VitalTask.RunAsync(
            () => AuditWriter.RunAsync(access.Audit.Lines, context.Options.Auth.AuditLogPath, context.Services.LoggerFactory, context.NodeId), onFatal);
    }

    public Task CloseAuditAsync()
    {
        access.Audit.Close();
        return _auditing;
    }

    private void WarnOfClearText()
    {
        if (!context.Options.RequiresTls) LoginsInClearText(context.Log, context.NodeId);
    }

    [LoggerMessage(462, LogLevel.Warning,
        "Node {Node} has authentication enabled, but accepts connections without TLS: passwords can be read on the network, and any process can impersonate a "
        + "cluster member. Set cluster.secret, or see docs/operating/security.md for the [tls] settings.")]
    private static partial void LoginsInClearText(ILogger logger, uint node);
}
