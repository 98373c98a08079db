using BenchmarkDotNet.Attributes;
using DEngine.Bench.Workloads;

namespace DEngine.Bench.Micro;

/// <summary>Measures the encoding of frames, and their parsing and decoding, including checksums.</summary>
[MemoryDiagnoser]
public class CodecFrames
{
    private readonly Codec _codec = new();

    [Benchmark]
    public void EncodeHeartbeat() => _codec.EncodeHeartbeat();

    [Benchmark]
    public void DecodeHeartbeat() => _codec.DecodeHeartbeat();

    [Benchmark]
    public void EncodeAppendOf16() => _codec.EncodeAppend();

    [Benchmark]
    public void DecodeAppendOf16() => _codec.DecodeAppend();
}
