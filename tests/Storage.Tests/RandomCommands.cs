using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Tests;

/// <summary>Generates puts, deletes, and successful and failing compare-and-swaps over few keys, so that the commands collide.</summary>
internal static class RandomCommands
{
    private const int Keys = 60;

    public static byte[] Next(ref DeterministicRandom random)
    {
        byte[] key = KeyOf(random.Next(Keys));
        byte[] value = ValueOf(ref random);
        KeyValueCommand command = random.Next(10) switch
        {
            < 5 => KeyValueCommand.Put(key, value),
            < 7 => KeyValueCommand.Delete(key),
            < 8 => KeyValueCommand.PutIfAbsent(key, value),
            _ => KeyValueCommand.CompareAndSwap(key, ValueOf(ref random), value),
        };
        byte[] bytes = new byte[command.Size];
        command.Write(bytes);
        return bytes;
    }

    private static byte[] KeyOf(long number) => [.. "key/"u8, (byte)(number % 7), .. new byte[number % 5], (byte)number];

    /// <summary>Returns mostly one of a few short values, so that a swap may succeed, and sometimes a value of several thousand bytes.</summary>
    private static byte[] ValueOf(ref DeterministicRandom random)
    {
        if (random.Chance(0.6)) return new byte[random.Next(3)];
        byte[] value = new byte[random.Next(6000)];
        for (int i = 0; i < value.Length; i++) value[i] = (byte)random.Next(256);
        return value;
    }
}
