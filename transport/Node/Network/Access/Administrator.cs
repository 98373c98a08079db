namespace DEngine.Network.Access;

/// <summary>A remote caller that has been authorized for an administrative operation. Each step that it causes on the event loop authorizes it again.</summary>
/// <param name="Caller">The caller.</param>
/// <param name="Operation">The requested operation, as it is named in the audit log.</param>
/// <param name="IsAuthorizedAgainByLeader">
/// Whether the request can take effect only on the leader. It is false for a backup and for accepting a data loss, which this node performs by itself.
/// </param>
/// <param name="HasCaughtUp">Whether the node had applied everything that was committed when the request arrived.</param>
internal sealed record Administrator(Caller Caller, string Operation, bool IsAuthorizedAgainByLeader, bool HasCaughtUp);
