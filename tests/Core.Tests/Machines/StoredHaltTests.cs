using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.Tests.Machines;

public sealed class StoredHaltTests
{
    [Fact]
    public void A_stored_halt_keeps_its_text_and_regains_its_detail()
    {
        (MachineFault Fault, string Stored)[] halts =
        [
            (MachineFault.OfFiles(HaltKind.Restore, 7, " (IOException: full)"), "its files cannot be used at entry 7 (IOException: full)"),
            (MachineFault.OfRestoredArchive(7, "it differs"), "its restored state may not be the old cluster's, because it differs"),
            (new(HaltKind.Command, 7, "(InvalidDataException: x)") { Detail = HaltDetail.UnreadableCommand, Digest = 9 }, "(InvalidDataException: x)"),
            (new(HaltKind.Save, 7, "(InvalidDataException: x)"), "(InvalidDataException: x)"),
        ];
        Assert.All(halts, halt => Assert.Equal((halt.Fault, halt.Stored, halt.Fault.Detail), Describe(Reread(halt.Fault))));

        static (MachineFault, string, HaltDetail) Describe(MachineFault fault) => (fault, fault.Cause, fault.Detail);
    }

    /// <summary>Otherwise, the node would report the halt forever.</summary>
    [Fact]
    public void A_halt_equals_its_stored_copy_even_if_its_message_quotes_another_exception()
    {
        var fault = new MachineFault(HaltKind.Command, 7, "it failed (ArgumentException: the import failed (InvalidDataException: x))");
        Assert.Equal(fault, Reread(fault));
    }

    private static MachineFault Reread(MachineFault fault)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        using var reader = new BinaryReader(bytes);
        fault.Write(writer);
        bytes.Position = 0;
        return MachineFault.Read(reader);
    }
}
