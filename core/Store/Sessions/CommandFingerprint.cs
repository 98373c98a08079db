using System.Buffers.Binary;
using System.Numerics;

namespace DEngine.Core.StateMachine.Sessions;

/// <summary>
/// The length and CRC32C of a command, which distinguish a retry from a different command with the same sequence number (BUGS X7). This protects against
/// accidents, not against deliberate collisions.
/// </summary>
internal readonly record struct CommandFingerprint(int Length, uint Crc32C)
{
    internal static CommandFingerprint Of(ReadOnlySpan<byte> command)
    {
        uint crc = uint.MaxValue;
        ReadOnlySpan<byte> rest = command;
        while (rest.Length >= sizeof(ulong))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(rest));
            rest = rest[sizeof(ulong)..];
        }

        foreach (byte value in rest) crc = BitOperations.Crc32C(crc, value);
        return new CommandFingerprint(command.Length, ~crc);
    }
}
