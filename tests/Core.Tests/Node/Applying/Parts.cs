using System.Text;
using DEngine.Core.StateMachine;

namespace DEngine.Core.Tests.StateMachine.Applying;

/// <summary>Builds bytes and digests part by part, as docs/internals/snapshot-format.md lists them.</summary>
internal static class Parts
{
    public static byte[] Bytes(params object[] parts) => [.. parts.SelectMany(BytesOf)];

    public static ulong Digest(params object[] parts)
    {
        var hash = default(StateHash);
        foreach (object part in parts) hash.Add(BytesOf(part));
        return hash.Value();
    }

    private static byte[] BytesOf(object part) => part switch
    {
        int number => BitConverter.GetBytes(number),
        long number => BitConverter.GetBytes(number),
        ulong number => BitConverter.GetBytes(number),
        string text => Encoding.UTF8.GetBytes(text),
        _ => (byte[])part,
    };
}
