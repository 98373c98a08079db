using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>Whether a caller may do something. On the wire: never renumber.</summary>
internal enum AccessVerdict : byte
{
    Allowed = 0,
    Unauthenticated = 1,
    Denied = 2,
}

/// <summary>A refusal as a reply. Every kind of command is refused by a <see cref="KeyValueReply"/>.</summary>
internal static class AccessRefusal
{
    public static KeyValueReply ToReply(this AccessVerdict verdict, long index) =>
        new(verdict == AccessVerdict.Denied ? KeyValueStatus.PermissionDenied : KeyValueStatus.Unauthenticated, Succeeded: false, index);

    public static AccessVerdict In(ReadOnlySpan<byte> reply) => KeyValueReply.TryRead(reply, out KeyValueReply read) ? In(read) : AccessVerdict.Allowed;

    public static AccessVerdict In(in KeyValueReply reply) => reply.Status switch
    {
        KeyValueStatus.Unauthenticated => AccessVerdict.Unauthenticated,
        KeyValueStatus.PermissionDenied => AccessVerdict.Denied,
        _ => AccessVerdict.Allowed,
    };
}
