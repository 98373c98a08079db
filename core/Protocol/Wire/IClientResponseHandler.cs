using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Wire;

/// <summary>Receives the responses of nodes in a native client. Spans are valid only during the call.</summary>
internal interface IClientResponseHandler
{
    /// <summary>Receives a <see cref="ClientResult"/>.</summary>
    void OnClientResult(in ClientResult message, ReadOnlySpan<byte> reply);

    /// <summary>Receives a <see cref="ClientGetResult"/>; the value is empty when the key was not found.</summary>
    void OnClientGetResult(in ClientGetResult message, ReadOnlySpan<byte> value);

    /// <summary>Receives a <see cref="ClientScanResult"/>. There are as many records as the header announces, and all have been validated.</summary>
    void OnClientScanResult(in ClientScanResult message, ScanRecords records);

    /// <summary>Receives a <see cref="ClientMembers"/>.</summary>
    void OnClientMembers(in ClientMembers message);
}
