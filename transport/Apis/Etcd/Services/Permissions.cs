using DEngine.Etcd.Rpc;
using Google.Protobuf;
using PermissionType = DEngine.Etcd.Rpc.Permission.Types.Type;

namespace DEngine.Etcd.Services;

/// <summary>Translates between etcd's permissions and the store's.</summary>
internal static class Permissions
{
    /// <summary>In a permission etcd writes it for the start and for the end of all keys.</summary>
    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    /// <summary>As in etcd, the root role shows that it may do everything.</summary>
    public static Permission OfRoot => new() { PermType = PermissionType.Readwrite, RangeEnd = Zero };

    /// <returns>Null: it has an unknown type, or holds no key.</returns>
    public static KeyPermission? Read(Permission given) => (KeysOf(given.Key, given.RangeEnd), given.PermType) switch
    {
        ({ } keys, PermissionType.Read) => new(keys, KeyAccess.Read),
        ({ } keys, PermissionType.Write) => new(keys, KeyAccess.Write),
        ({ } keys, PermissionType.Readwrite) => new(keys, KeyAccess.ReadWrite),
        _ => null,
    };

    /// <summary>No key is empty, so a range from the least key is one from the start.</summary>
    /// <returns>Null: the range holds no key.</returns>
    public static KeyRange? KeysOf(ByteString key, ByteString end)
    {
        if (end.IsEmpty) return key.IsEmpty ? default(KeyRange?) : KeyRange.Key(key.Memory);
        ReadOnlyMemory<byte> start = key == Zero ? default : key.Memory;
        return end == Zero ? KeyRange.From(start) : key.Span.SequenceCompareTo(end.Span) < 0 ? KeyRange.Between(start, end.Memory) : default(KeyRange?);
    }

    public static Permission Describe(KeyPermission given) => new()
    {
        PermType = given.Access == KeyAccess.Read ? PermissionType.Read : given.Access == KeyAccess.Write ? PermissionType.Write : PermissionType.Readwrite,
        Key = given.Keys.Start.IsEmpty ? Zero : ByteString.CopyFrom(given.Keys.Start.Span),
        RangeEnd = given.Keys is { IsSingleKey: false, End.IsEmpty: true } ? Zero : ByteString.CopyFrom(given.Keys.End.Span),
    };
}
