using System.Text;
using Google.Protobuf;

namespace DEngine.Server.Tests.Etcd.Support;

internal static class Bytes
{
    /// <summary>One byte for each character, so that a text can spell 0x00 and 0xff.</summary>
    public static ByteString Of(string text) => ByteString.CopyFrom(text, Encoding.Latin1);
}
