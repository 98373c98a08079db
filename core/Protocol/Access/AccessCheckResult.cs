using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>The result of authorizing a request. The numbers are sent over the network, so never change them.</summary>
internal enum AccessCheckResult : byte
{
    Allowed = 0,
    Unauthenticated = 1,
    Denied = 2,
}

/// <summary>Converts between authorization failures and replies. Every kind of command is denied with a <see cref="KeyValueReply"/>.</summary>
internal static class AccessRejection
{
    public static KeyValueReply ToReply(this AccessCheckResult result, long index) =>
        new(result == AccessCheckResult.Denied ? KeyValueStatus.PermissionDenied : KeyValueStatus.Unauthenticated, Succeeded: false, index);

    public static AccessCheckResult In(ReadOnlySpan<byte> reply) => KeyValueReply.TryRead(reply, out KeyValueReply read) ? In(read) : AccessCheckResult.Allowed;

    public static AccessCheckResult In(in KeyValueReply reply) => reply.Status switch
    {
        KeyValueStatus.Unauthenticated => AccessCheckResult.Unauthenticated,
        KeyValueStatus.PermissionDenied => AccessCheckResult.Denied,
        _ => AccessCheckResult.Allowed,
    };
}
