using DEngine.Core.Memory;
using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class MemoryCheckerTests
{
    [Fact]
    public void The_store_stays_within_its_budget()
    {
        var state = new ModelState { Records = new ModelState().Records.Add("k", new ModelRecord("k", "value", 1, 1, 1)) };
        MemoryChecker.OnCommitted(state, new MemoryBudget(1000) { DataBytes = 182 });
        AssertViolation("HEAP", "takes 182 bytes", () => MemoryChecker.OnCommitted(state, new MemoryBudget(1000) { DataBytes = 181 }));
    }

    [Fact]
    public void A_full_store_rejects_only_commands_that_add_to_it()
    {
        MemoryChecker.OnRejected(new StoreCommand.Grant(0, 1000).Encode().Span);
        AssertViolation("HEAP", "adds nothing", () => MemoryChecker.OnRejected(new StoreCommand.Renew([7]).Encode().Span));
    }
}
