using System.Text;
using Google.Protobuf;

namespace DEngine.Server.Tests.Etcd.Support;

internal static class Bytes
{
    /// <summary>Encodes one byte per character, so that a string can contain 0x00 and 0xff.</summary>
    public static ByteString Of(string text) => ByteString.CopyFrom(text, Encoding.Latin1);
}
