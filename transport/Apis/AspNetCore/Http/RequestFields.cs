using DEngine.Configuration;
using DEngine.Engine;
using DEngine.Network.Limits;
using DEngine.Network.Responses;
using DEngine.Protocol.KeyValue;
using DEngine.Runtime.EventLoop;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>The fields a body may have. Each request allows some of them.</summary>
[Flags]
internal enum RequestFields
{
    None = 0,
    Key = 1,
    Value = 2,
    Expected = 4,
    Encoding = 8,
    TtlSecs = 16,
    NodeId = 32,
    Address = 64,
    GiveUp = 128,
    NodeIds = 256,
    Remove = 512,
    Name = 1024,
    Index = 2048,
    Lease = 4096,
    Id = 8192,
    Prefix = 16384,
    Revision = 32768,
    Limit = 65536,
    EmptyStore = 131072,
    DryRun = 262144,
}

/// <summary>The parsed fields of a request body. Only the fields in <see cref="Given"/> are meaningful.</summary>
internal sealed class RequestBody
{
    public RequestFields Given { get; set; }

    /// <summary>The key, or the prefix.</summary>
    public ReadOnlyMemory<byte> Key { get; set; }

    public ReadOnlyMemory<byte> Value { get; set; }

    /// <summary>The expected value, or null if the key must not exist.</summary>
    public ReadOnlyMemory<byte>? Expected { get; set; }

    public uint NodeId { get; set; }

    public string? Address { get; set; }

    public string Name { get; set; } = "";

    /// <summary>The index of an entry, or a revision.</summary>
    public long Index { get; set; }

    /// <summary>The lease ID, or 0 for none.</summary>
    public long Lease { get; set; }

    public int Limit { get; set; }

    public TimeSpan? TimeToLive { get; set; }

    public IReadOnlyList<uint> NodeIds { get; set; } = [];

    /// <summary>Nodes that leave in the same change.</summary>
    public IReadOnlyList<uint> Remove { get; set; } = [];

    /// <summary>The node IDs in the field <c>give_up</c>.</summary>
    public IReadOnlyList<uint> GiveUp { get; set; } = [];

    /// <summary>The fields that were given as true.</summary>
    public RequestFields Switches { get; set; }

    /// <summary>Whether values are encoded as base64.</summary>
    public bool IsBase64 { get; set; }

    public bool Has(RequestFields field) => (Given & field) == field;
}

/// <summary>The size limits of keys and values, in bytes, and the memory budget that all requests share.</summary>
internal sealed record HttpRequestLimits(int KeyBytesMax, int ValueBytesMax, ByteBudget Memory)
{
    private const long Framing = 4_096;

    /// <summary>
    /// The budget for unauthenticated requests. It is small but not zero, because a watch with two long keys and an expired token must still be read, so that
    /// its client learns to authenticate again.
    /// </summary>
    private readonly ByteBudget _unauthenticatedMemory = new(1 << 20);

    /// <summary>The size limit of a body with one value, which allows for escaping of every other byte. Base64 is shorter.</summary>
    public long BodyBytesMax => (2L * ValueBytesMax) + (2L * KeyBytesMax) + Framing;

    /// <summary>The size limit of a body with two values, as in a compare-and-swap.</summary>
    public long SwapBodyBytesMax => BodyBytesMax + (2L * ValueBytesMax);

    /// <summary>The size limit of a transaction's body, which is at least that of a compare-and-swap.</summary>
    public long TxnBodyBytesMax => (2 * Transactions.TransactionBytesMax) + (Transactions.PartsMax * 256L);

    public TxnRules Transactions { get; init; } = new(KeyBytesMax, ValueBytesMax);

    /// <summary>The memory for entries and events that are streamed from the store.</summary>
    public ResponseMemoryPool ResponsePool { get; init; } = new(16 << 20);

    /// <summary>
    /// The budget for etcd API responses that are buffered whole. Their readers may stall for a long time, and must not use up the budget for requests.
    /// </summary>
    public ByteBudget BufferedResponseMemory { get; init; } = Memory;

    /// <summary>The size limit of one response that is buffered whole.</summary>
    public long BufferedResponseBytesMax { get; init; } = ResponseSizeLimit.MessageBytesMax;

    /// <inheritdoc cref="MemoryPlan.WindowBytesOf"/>
    public long WindowBytes { get; init; }

    public HeldConnections HeldConnections { get; } = new();

    /// <summary>Shrinks the limits for responses under memory pressure. Null while the node is starting.</summary>
    public HeapAccount? Heap
    {
        get => ResponsePool.Heap;
        set => BufferedResponseMemory.Heap = ResponsePool.Heap = value;
    }

    public static HttpRequestLimits Of(DEngineOptions options) =>
        new(options.Limits.MaxKeyBytes, options.Limits.MaxValueBytes, new ByteBudget(MemoryPlan.BuffersOf(options).RequestBytes))
        {
            Transactions = new TxnRules(options.Limits.MaxKeyBytes, options.Limits.MaxValueBytes, options.Limits.MaxTxnOps),
            ResponsePool = new ResponseMemoryPool(MemoryPlan.BuffersOf(options).StreamedBytes),
            BufferedResponseMemory = new ByteBudget(MemoryPlan.BuffersOf(options).GatheredBytes),
            WindowBytes = MemoryPlan.WindowBytesOf(options),
            BufferedResponseBytesMax = ResponseSizeLimit.BytesOf(options),
        };

    /// <summary>
    /// Returns the budget that a large request is charged to. Some etcd methods are read without authentication, and their callers must not use up the budget
    /// of authenticated users.
    /// </summary>
    public ByteBudget MemoryFor(HttpContext context) => Callers.LacksAuthentication(context) ? _unauthenticatedMemory : Memory;
}
