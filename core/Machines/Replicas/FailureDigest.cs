using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Hashes a replica as it is just before a command that halts it. No check can cover the commands before such a halt, so this hash confirms them for the build
/// that fixes the failure (U18). It runs on the event loop.
/// </summary>
internal static class FailureDigest
{
    /// <summary>Hashing a larger state would delay the event loop for too long.</summary>
    private const int StateBytesMax = 8 << 20;

    /// <summary>Returns the hash, or <see cref="MachineFault.NoDigest"/> if the state cannot be hashed.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "The application's converters and properties may throw anything.")]
    public static ulong Of(Replica replica)
    {
        var hash = new XxHash3((long)replica.ReplyHash);
        if (!replica.IsConfirmedByState) return hash.GetCurrentHashAsUInt64();

        // Only the state of a service is immutable. A failed command may have changed any other.
        if (replica.Code?.Service is not { } service) return MachineFault.NoDigest;
        try
        {
            long bytes = 0;
            foreach (ReadOnlyMemory<byte> part in service.CaptureJson())
            {
                if ((bytes += part.Length) > StateBytesMax) return MachineFault.NoDigest;
                hash.Append(part.Span);
            }

            return hash.GetCurrentHashAsUInt64();
        }
        catch (Exception)
        {
            return MachineFault.NoDigest;
        }
    }
}
